// Reads the built-in supernode and those that run apart. Nothing is read until it is needed.

import type { Env } from "@sampan/env";
import { mergeReadings, type P2pNetwork, type Reading } from "./p2p-network.core.ts";
import type { Infrastructure } from "./sources.ts";
import { createGather } from "./supernode-reads.ts";

export function createP2pReader(
  env: Env,
  { p2p, remoteSupernodes: remote }: Infrastructure,
): (timeoutMs?: number) => Promise<P2pNetwork> {
  const gather =
    remote &&
    createGather(env.clock, remote.urls, async (url) => {
      const { readSupernode } = await import("./remote-supernode.ts");
      return readSupernode(env, url, await remote.readToken());
    });
  return async (timeoutMs) => {
    const { supernode } = p2p.status();
    const own = supernode && {
      supernode,
      nodes: [...p2p.nodes()],
      downloads: [...p2p.downloads()],
    };
    const gathered = (await gather?.({ hasOwn: own !== undefined, timeoutMs })) ?? [];
    const readings = gathered.map(
      ({ url, result }): Reading =>
        result.ok ? { url, ...result.value } : { url, state: "down", error: result.error },
    );
    return mergeReadings(own ? [{ state: "up", report: own }, ...readings] : readings);
  };
}
