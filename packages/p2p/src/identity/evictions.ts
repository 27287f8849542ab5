// The eviction list: one empty file `NODE.evicted` per node, next to the CA's files. With separate
// files, concurrent commands lose nothing, directory copies can be merged, and a supernode can see
// an entry that root wrote. Entries never expire, because any other node may return by its key.

import { readdir } from "node:fs/promises";
import { errorMessage, IoError } from "@sampan/env";
import type { NodeId } from "../wire/messages.ts";
import { removeFile, replaceFiles } from "./key-files.ts";

const nodePattern = /^[0-9a-f]{32}$/;
const filePattern = /^([0-9a-f]{32})\.evicted$/;

export function isNodeId(text: string): text is NodeId {
  return nodePattern.test(text);
}

/** Returns the evicted nodes. Throws IoError `io` if the directory is unreadable. */
export async function readEvicted(directory: string): Promise<ReadonlySet<NodeId>> {
  try {
    const names = await readdir(directory);
    return new Set(names.flatMap((name) => (filePattern.exec(name)?.[1] ?? []) as NodeId));
  } catch (error) {
    throw new IoError("io", `cannot read ${directory}: ${errorMessage(error)}`, error);
  }
}

/** The eviction is durable when this resolves. Running supernodes see it within a second. */
export async function evictNode(directory: string, node: NodeId): Promise<void> {
  await replaceFiles(directory, { [`${node}.evicted`]: "" });
}

export async function readmitNode(directory: string, node: NodeId): Promise<void> {
  await removeFile(directory, `${node}.evicted`);
}

const evictedText = "this node was evicted from the cluster";

/**
 * Returns the close reason sent to an evicted node. Agents of all versions match on `evictedText`,
 * so that text must not change.
 */
export function evictionReason(node: NodeId): string {
  const undo = `\`sampan swarm evict --undo ${node}\``;
  return `${evictedText}; ${undo} on the supernode's machine readmits it`;
}

export function isEviction(reason: string): boolean {
  return reason.includes(evictedText);
}
