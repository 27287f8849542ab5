// Lists the manifests that a restored artifact consists of, with their blobs.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  heldBlobs,
  isAttachedCopy,
  type ManifestOf,
  manifestLinks,
  manifestOutlines,
  membersOf,
  type TrashEntry,
  type TrashMember,
} from "../../../content/index.ts";
import type { Restoration, Source } from "./restoration.store.ts";

export type Contents = Pick<TrashMember, "digest" | "bytes" | "blobs">;

/** Yields the members that the restore brings back, the eStargz copies last. */
export async function* restoredMembers(
  reader: Reader,
  { withoutCopies }: Restoration,
  entry: TrashEntry,
): AsyncGenerator<TrashMember> {
  const copies: TrashMember[] = [];
  for await (const member of membersOf(reader, entry)) {
    if (isAttachedCopy(member)) copies.push(member);
    else yield member;
  }
  // A pushed index needs the copies of its children.
  if (withoutCopies !== true || copies.some(({ origin }) => origin?.isPushed)) yield* copies;
}

export async function* contentsOf(
  reader: Reader,
  what: Restoration,
  { from }: Source,
): AsyncGenerator<Contents> {
  if (from !== null) return yield* restoredMembers(reader, what, from);
  const { repository, digest: root } = what;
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
  const [link, value] = await reader.getMany([
    manifestLinks.key({ repository, digest }),
    manifestOutlines.key(digest),
  ]);
  if (!link || !value) return null;
  const outline = manifestOutlines.decode(value);
  const blobs = await heldBlobs(reader, of, outline);
  return { digest, bytes: manifestLinks.decode(link).bytes, blobs, children: outline.children };
}
