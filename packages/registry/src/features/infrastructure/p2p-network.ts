// Reads the built-in supernode and those that run apart. Nothing is read until it is needed.

import type { Env } from "@sampan/env";
import { mergeReadings, type P2pNetwork, type Reading } from "./p2p-network.core.ts";
import { cacheReports } from "./report-cache.ts";
import type { Infrastructure } from "./sources.ts";

export function createP2pReader(
  env: Env,
  { p2p, remoteSupernodes: remote }: Infrastructure,
): (timeoutMs?: number) => Promise<P2pNetwork> {
  const readers = remote?.urls.map((url) => {
    const cached = cacheReports(env.clock, {
      async read() {
        const { readSupernode } = await import("./remote-supernode.ts");
        return readSupernode(env, url, await remote.readToken());
      },
    });
    return async (timeoutMs?: number): Promise<Reading> => {
      const read = await cached(timeoutMs);
      return read.ok ? { url, ...read.value } : { url, state: "down", error: read.error };
    };
  });
  return async (timeoutMs) => {
    const readings = await Promise.all(readers?.map((read) => read(timeoutMs)) ?? []);
    const { supernode } = p2p.status();
    if (supernode === undefined) return mergeReadings(readings);
    const report = { supernode, nodes: [...p2p.nodes()], downloads: [...p2p.downloads()] };
    return mergeReadings([{ state: "up", report }, ...readings]);
  };
}
