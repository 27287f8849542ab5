// Requests to remove items from a node's cache. Each is an empty file in the data directory, so
// only the node's operator can make one, or the node itself for a blocked image. The node deletes
// the file when the item is gone; a stopped node does so after its next start.
//
//   CACHE/removals/sha256-<hex>, or file-<hex>

import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Digest } from "@sampan/oci/model";
import { parseSwarmId } from "@sampan/p2p/wire";

const directoryName = "removals";

/** The node creates the directory, so that it can delete requests that root has written. */
export async function prepareRemovals(cache: string): Promise<void> {
  await mkdir(join(cache, directoryName), { recursive: true, mode: 0o700 });
}

export async function requestRemoval(cache: string, digest: Digest): Promise<void> {
  await writeFile(pathOf(cache, digest), "");
}

export async function finishRemoval(cache: string, digest: Digest): Promise<void> {
  await rm(pathOf(cache, digest), { force: true });
}

export async function pendingRemovals(cache: string): Promise<Digest[]> {
  return (await readdir(join(cache, directoryName))).flatMap((name) => {
    const digest = parseSwarmId(name.replace("-", ":"));
    return digest.ok && !name.includes(":") ? [digest.value] : [];
  });
}

function pathOf(cache: string, digest: Digest): string {
  return join(cache, directoryName, digest.replace(":", "-"));
}
