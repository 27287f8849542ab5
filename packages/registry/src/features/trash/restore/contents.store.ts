// Lists the manifests that a restored artifact consists of, with their blobs.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { heldBlobs } from "../../../content/blobs/manifest-blobs.ts";
import { decodeOutline } from "../../../content/manifests/content-records.ts";
import { decodeManifest, type ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { manifestKey, outlineKey } from "../../../meta/keys.ts";
import { membersOf, type TrashMember } from "../entries/records.store.ts";
import type { Source } from "./restoration.store.ts";

export type Contents = Pick<TrashMember, "digest" | "bytes" | "blobs">;

export async function* contentsOf(
  reader: Reader,
  { repository, digest: root }: ManifestOf,
  { from }: Source,
): AsyncGenerator<Contents> {
  if (from !== null) return yield* membersOf(reader, from);
  // The iterator of a set also visits the children that are added meanwhile.
  const digests = new Set<Digest>([root]);
  for (const digest of digests) {
    const live = await readLiveContents(reader, { repository, digest });
    if (live === null) continue;
    for (const child of live.children) digests.add(child);
    yield live;
  }
}

/** Returns null if the repository lacks the manifest. */
export async function readLiveContents(
  reader: Reader,
  of: ManifestOf,
): Promise<(Contents & { readonly children: readonly Digest[] }) | null> {
  const { repository, digest } = of;
  const [link, value] = await reader.getMany([manifestKey(repository, digest), outlineKey(digest)]);
  if (!link || !value) return null;
  const outline = decodeOutline(value);
  const blobs = await heldBlobs(reader, of, outline);
  return { digest, bytes: decodeManifest(link).bytes, blobs, children: outline.children };
}
