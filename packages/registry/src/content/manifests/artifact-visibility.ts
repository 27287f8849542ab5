// Decides which manifests are listed as artifacts, by Harbor's rule. Accessories are not listed,
// because they are shown with their subject. The children of an index are listed only if they are
// tagged. An unlisted manifest has no row in the push-time index (push-times.ts), so a page of the
// list and its count are plain range reads. An index with too many children for one transaction
// hides none of them. An eStargz copy is hidden like a child, unless a user has pushed or tagged it.
//
// The rule depends on records that other transactions write, so each side locks what the other
// writes. An index push locks its children and the tags that keep them listed. A transaction that
// removes a child's last tag locks the child.

import type { Range, Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { oneSnapshot } from "../../base/index.ts";
import { listReferring, referenceRows } from "../references.ts";
import { manifestTags } from "../tags/tag-times.ts";
import { listTagsOf } from "../tags/tags.ts";
import { manifestOutlines, type Outline } from "./content-records.ts";
import { isGenerated } from "./lazy-copies.ts";
import { pushTimeOf, pushTimeRows, untaggedRows } from "./list-rows.ts";
import { type ManifestOf, manifestLinks, tagRecords } from "./manifest-records.ts";
import { deletePushTime, putPushTime, readListed } from "./push-times.ts";

/**
 * The most children that an index hides. Each takes up to nine keys in the transaction, and no image has
 * this many platforms.
 */
export const hiddenChildrenMax = 500;

/** Returns true if an index of the repository references the manifest. */
export async function isChild(reader: Reader, of: ManifestOf): Promise<boolean> {
  return (await listParents(reader, of, 1)).length > 0;
}

/** Lists up to `limit` indexes of the repository that list the manifest. */
export function listParents(reader: Reader, of: ManifestOf, limit: number): Promise<Digest[]> {
  return listReferring(reader, of, "child", limit);
}

/** Returns true if the manifest is listed as an artifact. Do not call it for an accessory. */
export async function isListed(reader: Reader, of: ManifestOf): Promise<boolean> {
  return !(await isHidden(reader, of)) || (await hasTag(reader, of));
}

/** Parent indexes read per batch. The first one almost always hides its children. */
const parentsTogether = 16;

async function isHidden(reader: Reader, of: ManifestOf): Promise<boolean> {
  return (await Promise.all([hasHidingParent(reader, of), isGenerated(reader, of)])).includes(true);
}

async function hasHidingParent(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<boolean> {
  const parents = referenceRows.range({ digest, kind: "child", repository });
  const options = { limit: parentsTogether };
  for await (const page of referenceRows.idPages(oneSnapshot(reader), parents, options)) {
    const indexes = page.flatMap(({ manifest }) => manifest ?? []);
    const outlines = await manifestOutlines.withFallback({ children: [] }).getMany(reader, indexes);
    if (outlines.some((outline) => outline !== null && hidesChildren(outline))) return true;
  }
  return false;
}

function hidesChildren({ children }: Pick<Outline, "children">): boolean {
  return children.length <= hiddenChildrenMax;
}

export async function hasTag(reader: Reader, of: ManifestOf): Promise<boolean> {
  return (await tagOf(reader, of)) !== null;
}

async function tagOf(reader: Reader, { repository, digest }: ManifestOf): Promise<Tag | null> {
  const [tag = null] = await listTagsOf(reader, repository, { digest, limit: 1 });
  return tag;
}

/**
 * Call it in the transaction that removed a tag. If it was the last, a hidden child is unlisted, and any
 * other artifact is listed as untagged.
 */
export async function noteTagRemoval(
  transaction: Transaction,
  of: ManifestOf,
  removed: Tag,
): Promise<void> {
  const { repository, digest } = of;
  const tags = manifestTags.range({ repository, digest });
  const later = { start: manifestTags.key({ repository, digest, tag: removed }), end: tags.end };
  const first = (range: Range) => transaction.scan(range, { limit: 1, keysOnly: true });
  const [hidden, next, any] = await Promise.all([
    isHidden(transaction, of),
    first(later),
    first(tags),
  ]);
  if (hidden) await transaction.lock([manifestLinks.key({ repository, digest })]);
  // The tag that stays must not be removed meanwhile. Taking the next one spreads the conflicts.
  const staying = next[0] ?? any[0];
  if (staying !== undefined) return transaction.lock([staying.key]);
  const [listed] = await readListed(transaction, [of]);
  if (!listed) return;
  if (hidden) return deletePushTime(transaction, listed);
  const row = pushTimeOf(listed);
  if ((await pushTimeRows.get(transaction, row)) !== null) untaggedRows.put(transaction, row, true);
}

/** The children of an index. The repository may lack some. */
export interface Children {
  readonly repository: RepositoryName;
  readonly digests: readonly Digest[];
}

/**
 * Unlists the untagged children. Call it in the transaction that links the index and locks them.
 */
export async function unlistChildren(transaction: Transaction, children: Children): Promise<void> {
  const { repository, digests } = children;
  if (!hidesChildren({ children: digests })) return;
  const manifests = digests.map((digest) => ({ repository, digest }));
  const [listed, tags] = await Promise.all([
    readListed(transaction, manifests),
    Promise.all(manifests.map((each) => tagOf(transaction, each))),
  ]);
  const kept = tags.filter((tag) => tag !== null);
  await transaction.lock(kept.map((tag) => tagRecords.key({ repository, tag })));
  for (const [index, each] of listed.entries()) {
    if (each !== null && tags[index] === null) await deletePushTime(transaction, each);
  }
}

/**
 * Lists the children again that no other index hides. Call it in the transaction that deletes the
 * index, after its references have been removed.
 */
export async function relistChildren(
  transaction: Transaction,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<void> {
  if (digests.length === 0 || !hidesChildren({ children: digests })) return;
  const keys = digests.map((digest) => manifestLinks.key({ repository, digest }));
  await transaction.lock(keys);
  const listed = await readListed(
    transaction,
    digests.map((digest) => ({ repository, digest })),
  );
  const outlines = await manifestOutlines.readable.getMany(transaction, digests);
  for (const [index, digest] of digests.entries()) {
    const child = listed[index] ?? null;
    const outline = outlines[index] ?? null;
    if (child === null || outline === null || outline.isAccessory) continue;
    if (await isHidden(transaction, { repository, digest })) continue;
    await putPushTime(transaction, child);
  }
}
