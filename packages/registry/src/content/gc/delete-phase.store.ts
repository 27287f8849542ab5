// The delete phase of garbage collection (collection.core.ts). One transaction handles a few queue
// rows: it reads all it needs, decides, and then writes.
//
// A push may have run at any time since the mark phase. If it began before the mark committed, it
// ended within `transactionGoneMs`, and the caller has waited longer than that. If it began later,
// it saw the condemned record and rewrote it, so it conflicts with this transaction.

import type { Result } from "@sampan/env";
import { assert, ok } from "@sampan/env";
import type { Store, Timestamp, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import {
  type BlobLocation,
  type CommitFailure,
  live,
  type RecordState,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { type BlobOf, putLink } from "../blobs/blob-links.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { isBlobNeeded, isNamedBy } from "../blobs/blob-uses.ts";
import { findLocations, locationOwners } from "../blobs/locations.ts";
import { removePieceHashes } from "../blobs/piece-hashes.ts";
import { layerRecords } from "../lazy-pull/layer-records.store.ts";
import { manifestContents, manifestOutlines } from "../manifests/content-records.ts";
import { blobLinks, referenceRows } from "../references.ts";
import { decideDeletion } from "./collection.core.ts";
import {
  adoptItems,
  type Found,
  findItems,
  linkName,
  readItems,
  type TakenItem,
  takeItems,
} from "./collection-items.store.ts";
import type { WorkItem, WorkRow } from "./work-queue.ts";

export interface Deleted {
  readonly links: number;
  readonly blobs: number;
  readonly contents: number;
  /** Total size of the blobs. */
  readonly bytes: number;
  /** No record references these any more. The caller deletes them from the blob store. */
  readonly locations: readonly BlobLocation[];
}

/**
 * Processes rows of the stage `condemned`: deletes the items that are still unreferenced, and makes
 * live again those that a concurrent push referenced. The caller must have first seen the rows
 * longer ago than any transaction lasts. Items beyond `itemsMax` stay in the queue.
 */
export async function deleteCondemned(
  store: Store,
  rows: readonly WorkRow[],
  itemsMax: number,
): Promise<Result<Deleted, CommitFailure>> {
  // Collected over all attempts: if an undetermined attempt did commit, the retry finds nothing.
  const unnamed = new Set<BlobLocation>();
  let runs = 0;
  const result = await runTransaction<Omit<Deleted, "locations">, never>(
    store,
    async (transaction) => {
      runs += 1;
      const taken = await readItems(transaction, rows, itemsMax);
      await adoptItems(transaction, taken.items);
      const found = await findItems(transaction, taken.items);
      const verdicts = await verdictsOf(transaction, taken.items, found);
      takeItems(transaction, taken);
      const counts = { links: 0, blobs: 0, contents: 0, bytes: 0 };
      const sweep: Sweep = { transaction, found, counts, unnamed };
      for (const { item, verdict } of verdicts) {
        if (verdict === "revive") revive(sweep, item);
        if (verdict === "delete") remove(sweep, item);
      }
      return ok(counts);
    },
  );
  if (!result.ok) return result;
  const locations = runs === 1 ? [...unnamed] : await withoutName(store, [...unnamed]);
  return ok({ ...result.value, locations });
}

/**
 * Returns the locations that have no record: an attempt that conflicted with a push deleted none. A
 * location that has lost its record never gets one again.
 */
async function withoutName(
  store: Store,
  locations: readonly BlobLocation[],
): Promise<readonly BlobLocation[]> {
  return withSnapshot(store, async (snapshot) => {
    const owners = await findLocations(snapshot, locations);
    return locations.filter((_, index) => owners[index] === null);
  });
}

interface Judged {
  readonly item: WorkItem;
  readonly verdict: ReturnType<typeof decideDeletion>;
}

async function verdictsOf(
  transaction: Transaction,
  items: readonly TakenItem[],
  found: Found,
): Promise<Judged[]> {
  const judge = async ({ item, row }: TakenItem): Promise<Judged[]> => {
    const state = stateOf(item, found);
    if (state === null) return [];
    const isSame = isCondemnedAt(state, row.startTs);
    // Checked only if it affects the verdict, because it may need a scan.
    const isNeeded = isSame && (await isItemNeeded(transaction, item, found));
    const type = state.type === "live" ? "live" : "condemned";
    return [{ item, verdict: decideDeletion({ state: type, isSame, isNeeded }) }];
  };
  return (await Promise.all(items.map(judge))).flat();
}

function stateOf(item: WorkItem, { links, blobs, contents }: Found): RecordState | null {
  const record =
    item.kind === "link"
      ? links.get(linkName(item))
      : (item.kind === "blob" ? blobs : contents).get(item.digest);
  return record?.state ?? null;
}

function isCondemnedAt(state: RecordState, startTs: Timestamp): boolean {
  return state.type !== "live" && state.atTs === startTs;
}

async function isItemNeeded(
  transaction: Transaction,
  item: WorkItem,
  found: Found,
): Promise<boolean> {
  const { digest } = item;
  if (item.kind === "content") return found.neededContents.has(digest);
  const uses = found.uses.get(digest);
  assert(uses !== undefined, "the uses of every item's blob are read");
  if (item.kind === "link") return isNamedBy(transaction, uses, item);
  return isBlobNeeded(transaction, uses, { digest, without: new Set() });
}

interface Sweep {
  readonly transaction: Transaction;
  readonly found: Found;
  readonly counts: { links: number; blobs: number; contents: number; bytes: number };
  readonly unnamed: Set<BlobLocation>;
}

function revive({ transaction, found }: Sweep, item: WorkItem): void {
  const { digest } = item;
  if (item.kind === "link") {
    const link = found.links.get(linkName(item));
    if (link !== undefined) putLink(transaction, item, { ...link, state: live });
  } else if (item.kind === "blob") {
    const blob = found.blobs.get(digest);
    if (blob !== undefined) blobRecords.put(transaction, digest, { ...blob, state: live });
  } else {
    const content = found.contents.get(digest);
    if (content === undefined) return;
    manifestContents.put(transaction, digest, { ...content, state: live });
  }
}

function remove(sweep: Sweep, item: WorkItem): void {
  if (item.kind === "link") removeLink(sweep, item);
  else if (item.kind === "blob") removeBlob(sweep, item.digest);
  else removeContent(sweep, item.digest);
}

function removeLink({ transaction, counts }: Sweep, { repository, digest }: BlobOf): void {
  blobLinks.delete(transaction, { repository, digest });
  referenceRows.delete(transaction, { digest, kind: "link", repository });
  counts.links += 1;
}

function removeBlob({ transaction, found, counts, unnamed }: Sweep, digest: Digest): void {
  const blob = found.blobs.get(digest);
  if (blob === undefined) return;
  blobRecords.delete(transaction, digest);
  layerRecords.delete(transaction, digest);
  locationOwners.delete(transaction, blob.location);
  removePieceHashes(transaction, { digest, bytes: blob.bytes });
  unnamed.add(blob.location);
  counts.blobs += 1;
  counts.bytes += blob.bytes;
}

function removeContent({ transaction, found, counts, unnamed }: Sweep, digest: Digest): void {
  manifestContents.delete(transaction, digest);
  manifestOutlines.delete(transaction, digest);
  counts.contents += 1;
  const content = found.contents.get(digest)?.content;
  if (content?.type !== "location") return;
  locationOwners.delete(transaction, content.location);
  unnamed.add(content.location);
}
