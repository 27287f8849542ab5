// Stores what a node needs at its next start, when the supernodes or the registry may be down.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import type { KnownNodes, UpstreamLists } from "@sampan/p2p/agent";
import type { Closers } from "../closers.ts";
import { writeFileDurably } from "../data-directory/durable-file.ts";

export interface StateFile<Value> {
  readonly name: string;
  readonly description: string;
  readonly empty: Value;
  /** Throws if the parsed JSON has another shape. */
  readonly check: (parsed: Value) => Value;
}

/** With these lists, the agent keeps a mirror's tokens away from the original registry. */
export const upstreamListsFile: StateFile<UpstreamLists> = {
  name: "supernode-upstreams.json",
  description: "the supernodes' upstreams",
  empty: [],
  check: (lists) =>
    lists.map(([name, upstreams]) => [
      name,
      upstreams.map(({ registry, host }) => ({ registry, host: host.toLowerCase() })),
    ]),
};

export const knownNodesFile: StateFile<KnownNodes> = {
  name: "known-nodes.json",
  description: "the list of neighbours and evicted nodes",
  empty: { neighbours: [], evictions: [] },
  check: ({ neighbours, evictions }) => ({
    neighbours: neighbours.map(({ node, address, zone }) => ({
      node: text(node),
      address: text(address),
      zone: text(zone),
    })),
    evictions: evictions.map(({ supernode, nodes }) => ({ supernode, nodes: nodes.map(text) })),
  }),
};

export const mountKeyFile: StateFile<string> = {
  name: "mount-key.json",
  description: "the key for lazy mounts",
  empty: "",
  check: text,
};

export function text<Text extends string>(value: Text): Text {
  if (typeof value !== "string") throw new Error(`expected a string, found ${typeof value}`);
  return value;
}

/** A file that cannot be read or written is logged, and does not stop the node. `save` then returns false. */
export async function openSavedState<Value>(
  env: Env,
  directory: string,
  file: StateFile<Value>,
  closers: Closers,
): Promise<{ readonly loaded: Value; save(value: Value): Promise<boolean> }> {
  const path = join(directory, file.name);
  const warn = (error: unknown): void =>
    env.log.warn(`cannot access ${file.description}`, { path, error: errorMessage(error) });
  let loaded = file.empty;
  try {
    loaded = file.check(JSON.parse(await readFile(path, "utf8")));
  } catch (error) {
    if (errorCode(error) !== "ENOENT") warn(error);
  }
  let saved = JSON.stringify(loaded);
  let saving = Promise.resolve(true);
  closers.add(file.description, async () => void (await saving));
  const write = async (json: string): Promise<boolean> => {
    try {
      if (json !== saved) await writeFileDurably(path, json);
      saved = json;
    } catch (error) {
      warn(error);
      // The file may have been replaced all the same.
      saved = "";
    }
    return saved === json;
  };
  return {
    loaded,
    save(value) {
      const json = JSON.stringify(value);
      saving = saving.then(() => write(json));
      return saving;
    },
  };
}
