// The mark phase of garbage collection (collection.core.ts). One transaction handles a few queue
// rows: it reads all it needs, decides, and then writes.

import type { Result } from "@sampan/env";
import { assert, ok } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type CommitFailure,
  type RecordState,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { type BlobOf, isNamed, putLink } from "../blobs/blob-links.ts";
import { type BlobRecord, blobRecords } from "../blobs/blob-records.ts";
import { isBlobNeeded, isNamedBy } from "../blobs/blob-uses.ts";
import { type ContentRecord, manifestContents } from "../manifests/content-records.ts";
import { type BlobLinkRecord, blobLinks } from "../references.ts";
import { shouldCondemn } from "./collection.core.ts";
import {
  adoptItems,
  type Found,
  findItems,
  itemsTogetherMax,
  linkName,
  readItems,
  type TakenItem,
  takeItems,
} from "./collection-items.store.ts";
import { addWork, type LinkItem, readWork, type WorkItem, type WorkRow } from "./work-queue.ts";

/**
 * Processes rows of the stages `freed` and `linked`: condemns the unreferenced items and queues
 * them for the delete phase with the wall clock time `nowMs`. The rows are removed from the queue,
 * except for items beyond `itemsMax`, and rows from the first whose urgency differs.
 */
export function condemnUnneeded(
  store: Store,
  rows: readonly WorkRow[],
  options: { readonly nowMs: number; readonly itemsMax: number },
): Promise<Result<{ readonly condemned: number }, CommitFailure>> {
  const isUrgent = rows[0]?.isUrgent === true;
  const end = rows.findIndex((row) => (row.isUrgent === true) !== isUrgent);
  const alike = end === -1 ? rows : rows.slice(0, end);
  return runTransaction<{ readonly condemned: number }, never>(store, async (transaction) => {
    const taken = await readItems(transaction, alike, options.itemsMax);
    await adoptItems(transaction, taken.items);
    const found = await findItems(transaction, taken.items);
    const links = await linksToCondemn(transaction, taken.items, found);
    const blobs = await blobsToCondemn(transaction, { items: taken.items, found, links, isUrgent });
    const contents = contentsToCondemn(found, isUrgent);
    takeItems(transaction, taken);
    const items = condemn(transaction, { links, blobs, contents });
    addWork(transaction, "condemned", { atMs: options.nowMs, items, isUrgent });
    return ok({ condemned: items.length });
  });
}

/** Processes these rows of the stage `freed`. After a failure it leaves them to the collector. */
export async function markNow(store: Store, keys: readonly Key[], nowMs: number): Promise<void> {
  for (let isDone = keys.length === 0; !isDone;) {
    const rows = await withSnapshot(store, (reader) => readWork(reader, "freed", keys));
    if (await withSnapshot(store, (reader) => hasOnlyUsedLinks(reader, rows))) return;
    const marked = await condemnUnneeded(store, rows, { nowMs, itemsMax: itemsTogetherMax });
    isDone = !marked.ok || rows.flatMap(({ items }) => items).length <= itemsTogetherMax;
  }
}

/** Such rows, from images with shared layers, are left to the collector, which takes many at once. */
async function hasOnlyUsedLinks(reader: Reader, rows: readonly WorkRow[]): Promise<boolean> {
  for (const item of rows.flatMap(({ items }) => items)) {
    if (item.kind !== "link" || !(await isNamed(reader, item))) return false;
  }
  return true;
}

/** Each takes two of the keys that a deletion keeps spare. */
const heldLinksMax = 32;

/**
 * Marks the links that a deletion leaves unused in its own transaction, which saves a commit. The recycle
 * bin must hold their blobs. Returns the links to queue: two concurrent deletions may each see the
 * other's reference, so only a later transaction can tell that a link is still needed.
 */
export async function markHeldLinks(
  transaction: Transaction,
  items: readonly LinkItem[],
  nowMs: number,
): Promise<readonly LinkItem[]> {
  if (items.length === 0 || items.length > heldLinksMax) return items;
  const marked: LinkItem[] = [];
  const named = await Promise.all(items.map((of) => isNamed(transaction, of)));
  const unused = items.filter((_, index) => !named[index]);
  const links = await blobLinks.readable.getMany(transaction, unused);
  for (const [index, of] of unused.entries()) {
    const link = links[index];
    if (link?.state.type !== "live" || link.linkedMs > nowMs) continue;
    putLink(transaction, of, { ...link, state: { type: "unused", atTs: transaction.startTs } });
    marked.push(of);
  }
  addWork(transaction, "condemned", { atMs: nowMs, items: marked });
  return items.filter((item) => !marked.includes(item));
}

interface FoundLink {
  readonly of: BlobOf;
  readonly link: BlobLinkRecord;
}

/** The result is keyed by `linkName`. */
async function linksToCondemn(
  transaction: Transaction,
  items: readonly TakenItem[],
  { links, uses }: Found,
): Promise<Map<string, FoundLink>> {
  const judge = async ({ item, row }: TakenItem): Promise<[string, FoundLink][]> => {
    if (item.kind !== "link") return [];
    const link = links.get(linkName(item));
    const blobUses = uses.get(item.digest);
    if (link === undefined) return [];
    assert(blobUses !== undefined, "the uses of every item's blob are read");
    // A marked link is already queued for the delete phase, unless a client condemned it.
    const isNoted = link.state.type === "unused" || row.stage === "linked";
    const found = {
      state: link.state.type !== "live" && isNoted ? "condemned" : "live",
      isNeeded: await isNamedBy(transaction, blobUses, item),
      isYoung: link.linkedMs > row.atMs,
    } as const;
    return shouldCondemn(found) ? [[linkName(item), { of: item, link }]] : [];
  };
  return new Map((await Promise.all(items.map(judge))).flat());
}

/** Checks the blob items, and the blobs that may lose their last link in this transaction. */
async function blobsToCondemn(
  transaction: Transaction,
  options: {
    readonly items: readonly TakenItem[];
    readonly found: Found;
    readonly links: ReadonlyMap<string, FoundLink>;
    /** What is already condemned is marked again, so that it does not wait for its grace period. */
    readonly isUrgent: boolean;
  },
): Promise<Map<Digest, BlobRecord>> {
  const unlinked = new Map<Digest, Set<RepositoryName>>();
  for (const { item } of options.items)
    if (item.kind === "blob" || (item.kind === "link" && options.isUrgent))
      unlinked.set(item.digest, new Set());
  for (const { of } of options.links.values()) {
    unlinked.getOrInsertComputed(of.digest, () => new Set()).add(of.repository);
  }
  // Two concurrent marks could otherwise each keep a blob for the link that the other condemns.
  await transaction.lock([...unlinked.keys()].map(blobRecords.key));
  const chosen = new Map<Digest, BlobRecord>();
  for (const [digest, without] of unlinked) {
    const blob = options.found.blobs.get(digest);
    const uses = options.found.uses.get(digest);
    if (blob === undefined || (blob.state.type !== "live" && !options.isUrgent)) continue;
    assert(uses !== undefined, "the uses of every item's blob are read");
    const isNeeded = await isBlobNeeded(transaction, uses, { digest, without });
    if (shouldCondemn({ state: "live", isNeeded, isYoung: false })) chosen.set(digest, blob);
  }
  return chosen;
}

function contentsToCondemn(
  { contents, neededContents }: Found,
  isUrgent: boolean,
): Map<Digest, ContentRecord> {
  const chosen = new Map<Digest, ContentRecord>();
  for (const [digest, content] of contents) {
    const state = content.state.type === "live" || isUrgent ? "live" : "condemned";
    const isNeeded = neededContents.has(digest);
    if (shouldCondemn({ state, isNeeded, isYoung: false })) chosen.set(digest, content);
  }
  return chosen;
}

interface Chosen {
  readonly links: ReadonlyMap<string, FoundLink>;
  readonly blobs: ReadonlyMap<Digest, BlobRecord>;
  readonly contents: ReadonlyMap<Digest, ContentRecord>;
}

/** Marks the records and returns the items for the delete phase. */
function condemn(transaction: Transaction, { links, blobs, contents }: Chosen): WorkItem[] {
  const items: WorkItem[] = [];
  const atTs = transaction.startTs;
  for (const { of, link } of links.values()) {
    // A link that a client condemned is marked again: the delete phase matches this timestamp.
    const type = link.state.type === "condemned" ? "condemned" : "unused";
    putLink(transaction, of, { ...link, state: { type, atTs } });
    items.push({ kind: "link", repository: of.repository, digest: of.digest });
  }
  const state: RecordState = { type: "condemned", atTs };
  for (const [digest, blob] of blobs) {
    blobRecords.put(transaction, digest, { ...blob, state });
    items.push({ kind: "blob", digest });
  }
  for (const [digest, content] of contents) {
    manifestContents.put(transaction, digest, { ...content, state });
    items.push({ kind: "content", digest });
  }
  return items;
}
