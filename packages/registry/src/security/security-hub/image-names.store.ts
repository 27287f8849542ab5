// The tags and labels of a scanned image. A platform's image seldom has any of its own, so those of
// the indexes that list it count too.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  labelsOfArtifacts,
  listParents,
  listTagsOf,
  type ManifestOf,
} from "../../content/index.ts";

const parentsMax = 100;
const tagsMax = 10_000;

/** `limit` applies to the result, and to each manifest that is read. */
export async function tagsOfImage(
  reader: Reader,
  image: ManifestOf,
  limit = tagsMax,
): Promise<string[]> {
  const tags: string[] = [];
  for (const digest of await withParents(reader, image)) {
    if (tags.length >= limit) break;
    tags.push(...(await listTagsOf(reader, image.repository, { digest, limit })));
  }
  return tags.slice(0, limit);
}

export async function labelIdsOfImage(reader: Reader, image: ManifestOf): Promise<number[]> {
  const labels = await labelsOfArtifacts(
    reader,
    image.repository,
    await withParents(reader, image),
  );
  return labels.flat().map(({ id }) => id);
}

async function withParents(reader: Reader, image: ManifestOf): Promise<Digest[]> {
  return [image.digest, ...(await listParents(reader, image, parentsMax))];
}
