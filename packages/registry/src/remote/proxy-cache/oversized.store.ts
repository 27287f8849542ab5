// Finds the artifacts that alone are larger than a proxy cache's size limit.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  addBlobSizes,
  describedManifests,
  type ManifestOf,
  manifestOutlines,
  readEach,
} from "../../content/index.ts";

/** Returns the size of the artifacts with their cached platforms. A shared layer counts once. */
export async function storedBytes(reader: Reader, roots: readonly ManifestOf[]): Promise<number> {
  const sizes = new Map<Digest, number>();
  for (let level = roots; level.length > 0;) {
    const stored: ManifestOf[] = [];
    for await (const [manifest, link] of readEach(reader, level, describedManifests.at)) {
      if (!sizes.has(manifest.digest)) stored.push(manifest);
      sizes.set(manifest.digest, link.bytes);
    }
    await addBlobSizes(reader, stored, sizes);
    const children: ManifestOf[] = [];
    const outlines = readEach(reader, stored, ({ digest }) => manifestOutlines.readable.at(digest));
    for await (const [{ repository }, outline] of outlines) {
      for (const digest of outline.children) children.push({ repository, digest });
    }
    level = children;
  }
  return [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
}

/** Artifacts that fit together also fit alone, so the search usually measures only a few groups. */
export async function findOversized<Root extends ManifestOf>(
  reader: Reader,
  roots: readonly Root[],
  limitBytes: number,
): Promise<readonly Root[]> {
  if ((await storedBytes(reader, roots)) <= limitBytes) return [];
  if (roots.length <= 1) return roots;
  const half = roots.length >> 1;
  return [
    ...(await findOversized(reader, roots.slice(0, half), limitBytes)),
    ...(await findOversized(reader, roots.slice(half), limitBytes)),
  ];
}
