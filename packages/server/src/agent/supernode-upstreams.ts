// Stores the `upstreams` of the supernodes, so that an agent that starts while they are down still
// keeps a mirror's tokens away from the original registry.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import type { UpstreamListStore, UpstreamLists } from "@sampan/p2p/agent";
import type { Closers } from "../closers.ts";
import { writeFileDurably } from "../data-directory/durable-file.ts";

/** A file that cannot be read or written is logged, and does not stop the agent. */
export async function openUpstreamLists(
  env: Env,
  directory: string,
  closers: Closers,
): Promise<UpstreamListStore> {
  const path = join(directory, "supernode-upstreams.json");
  const warn = (error: unknown): void =>
    env.log.warn("cannot access the supernodes' upstreams", { path, error: errorMessage(error) });
  let loaded: UpstreamLists = [];
  try {
    loaded = parseLists(await readFile(path, "utf8"));
  } catch (error) {
    if (errorCode(error) !== "ENOENT") warn(error);
  }
  let saved = JSON.stringify(loaded);
  let saving = Promise.resolve();
  closers.add("the supernodes' upstreams", () => saving);
  return {
    loaded,
    save(lists) {
      const text = JSON.stringify(lists);
      if (text !== saved) saving = saving.then(() => writeFileDurably(path, text)).catch(warn);
      saved = text;
    },
  };
}

/** Throws if the text has another shape. */
function parseLists(text: string): UpstreamLists {
  return (JSON.parse(text) as UpstreamLists).map(([name, upstreams]) => [
    name,
    upstreams.map(({ registry, host }) => ({ registry, host: host.toLowerCase() })),
  ]);
}
