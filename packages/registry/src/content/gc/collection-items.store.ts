// Reads the input of one mark or delete transaction: the items it takes from the queue, and their
// records. Everything is read before the first write, so that reads can be batched and no scan has
// to merge the transaction's own writes.

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { getGroups, hasRows, unlessUnreadable } from "../../base/index.ts";
import type { BlobOf } from "../blobs/blob-links.ts";
import { type BlobRecord, blobRecords } from "../blobs/blob-records.ts";
import { type BlobUses, readBlobUses } from "../blobs/blob-uses.ts";
import { adoptBlobs } from "../blobs/optional-blobs.ts";
import { type ContentRecord, manifestContents } from "../manifests/content-records.ts";
import { type BlobLinkRecord, blobLinks, referenceRows } from "../references.ts";
import { type WorkItem, type WorkRow, workQueue } from "./work-queue.ts";

/**
 * Items per transaction. Each costs one or two reads, one scan and three writes, during which
 * requests wait.
 */
export const itemsTogetherMax = 64;

export interface TakenItem {
  readonly item: WorkItem;
  readonly row: WorkRow;
}

export interface Taken {
  readonly items: readonly TakenItem[];
  readonly rows: readonly WorkRow[];
  /** Items of the last row that were not taken. */
  readonly rest: readonly WorkItem[];
}

/** Returns up to `itemsMax` items. Skips deleted rows, whose items were already processed. */
export async function readItems(
  reader: Reader,
  rows: readonly WorkRow[],
  itemsMax: number,
): Promise<Taken> {
  const there = await reader.getMany(rows.map(({ key }) => key));
  const items: TakenItem[] = [];
  const taken: WorkRow[] = [];
  for (const row of rows.filter((_, index) => there[index] !== null)) {
    const room = itemsMax - items.length;
    items.push(...row.items.slice(0, room).map((item) => ({ item, row })));
    taken.push(row);
    if (row.items.length >= room) return { items, rows: taken, rest: row.items.slice(room) };
  }
  return { items, rows: taken, rest: [] };
}

/** Deletes the rows from the queue, except for the remaining items of the last row. */
export function takeItems(transaction: Transaction, { rows, rest }: Taken): void {
  for (const { key } of rows) transaction.delete(key);
  const last = rows.at(-1);
  if (last === undefined || rest.length === 0) return;
  transaction.put(last.key, workQueue.encode({ ...last, items: rest }));
}

/** Call it before `findItems`, so that a link that a manifest awaits counts as referenced. */
export function adoptItems(transaction: Transaction, items: readonly TakenItem[]): Promise<void> {
  const links = items.map(({ item }) => item).filter((item) => item.kind === "link");
  const distinct = new Map(links.map((link) => [linkName(link), link]));
  return adoptBlobs(transaction, [...distinct.values()]);
}

/**
 * The records of the items. Missing records have no entry in the maps. Neither have unreadable ones,
 * so their items are kept and do not block the queue.
 */
export interface Found {
  /** Keyed by `linkName`. */
  readonly links: ReadonlyMap<string, BlobLinkRecord>;
  /** Includes the blobs of link items, because a blob may become unreferenced with its link. */
  readonly blobs: ReadonlyMap<Digest, BlobRecord>;
  readonly uses: ReadonlyMap<Digest, BlobUses>;
  readonly contents: ReadonlyMap<Digest, ContentRecord>;
  /** The manifest contents that a repository still references. */
  readonly neededContents: ReadonlySet<Digest>;
}

export function linkName({ repository, digest }: BlobOf): string {
  return `${repository}@${digest}`;
}

export async function findItems(reader: Reader, items: readonly TakenItem[]): Promise<Found> {
  const linksOf = new Map<string, BlobOf>();
  const blobs = new Set<Digest>();
  const contents = new Set<Digest>();
  for (const { item } of items) {
    if (item.kind === "content") contents.add(item.digest);
    else blobs.add(item.digest);
    if (item.kind === "link") linksOf.set(linkName(item), item);
  }
  const [values, uses, neededContents] = await Promise.all([
    getGroups(reader, {
      links: [...linksOf.values()].map((of) => blobLinks.key(of)),
      blobs: [...blobs].map(blobRecords.key),
      contents: [...contents].map(manifestContents.key),
    }),
    readBlobUses(reader, blobs),
    readNeededContents(reader, [...contents]),
  ]);
  return {
    links: stored(linksOf.keys(), values.links, blobLinks.decode),
    blobs: stored(blobs, values.blobs, blobRecords.decode),
    uses,
    contents: stored(contents, values.contents, manifestContents.decode),
    neededContents,
  };
}

function stored<Name, Stored>(
  names: Iterable<Name>,
  values: readonly (Uint8Array | null)[],
  decode: (value: Uint8Array) => Stored,
): Map<Name, Stored> {
  const found = new Map<Name, Stored>();
  for (const [index, name] of [...names].entries()) {
    const value = values[index] ?? null;
    const record = value === null ? null : unlessUnreadable(() => decode(value));
    if (record !== null) found.set(name, record);
  }
  return found;
}

async function readNeededContents(
  reader: Reader,
  digests: readonly Digest[],
): Promise<Set<Digest>> {
  const isNeeded = await Promise.all(
    digests.map((digest) => hasRows(reader, referenceRows.range({ digest, kind: "content" }))),
  );
  return new Set(digests.filter((_, index) => isNeeded[index]));
}
