// Names the sources for people. The inventory has an account's ID, which stays the same if its name changes.

import type { Reader } from "@sampan/kv/txn";
import { findUserNames, robotRecords } from "../../access/index.ts";
import { ignoreUnreadable } from "../../base/index.ts";

/** Adds `user:NAME` or `robot:NAME`. Other sources and deleted accounts get the source itself. */
export async function withSourceNames<Node extends { readonly source: string }>(
  reader: Reader,
  nodes: readonly Node[],
): Promise<(Node & { readonly source_name: string })[]> {
  const sources = [...new Set(nodes.map(({ source }) => source))];
  const named = sources.map(async (source) => {
    return [source, await findName(reader, source).catch(ignoreUnreadable)] as const;
  });
  const names = new Map(await Promise.all(named));
  return nodes.map((node) => ({ ...node, source_name: names.get(node.source) || node.source }));
}

async function findName(reader: Reader, source: string): Promise<string | undefined> {
  const [, type, digits] = /^(user|robot):(\d+)$/.exec(source) ?? [];
  if (type === undefined) return undefined;
  const id = Number(digits);
  const name =
    type === "user"
      ? (await findUserNames(reader, [id])).get(id)
      : (await robotRecords.get(reader, id))?.name;
  return name && `${type}:${name}`;
}
