// The work queue of garbage collection, oldest first. A transaction that removes a reference, or
// creates a link that no manifest uses yet, records what to check. Garbage collection therefore
// never scans the whole registry.
//
//   work   version ‖ atMs:varint ‖ count:varint ‖ item* [‖ 01 if urgent]
//   item   1 ‖ repository:text ‖ digest     the repository's link to the blob, then the blob
//          2 ‖ digest                       the blob
//          3 ‖ digest                       the manifest's content

import type { Entry, Range, Reader, ScanOptions, Timestamp, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  fields,
  keyAfter,
  oneOf,
  RecordReader,
  RecordWriter,
  readable,
  table,
  u64,
} from "../../base/index.ts";
import type { CollectableKind } from "./collection.core.ts";

const workVersion = 1;

const itemNumbers = { link: 1, blob: 2, content: 3 } as const;

export interface LinkItem {
  readonly kind: "link";
  readonly repository: RepositoryName;
  readonly digest: Digest;
}

export type WorkItem = LinkItem | { readonly kind: "blob" | "content"; readonly digest: Digest };

/**
 * - `freed`: references were removed, so check now.
 * - `linked`: a link was created, so check after the grace period.
 * - `condemned`: check again when no push that saw the record live can remain.
 */
export type CollectionStage = "freed" | "linked" | "condemned";

export interface WorkRow {
  readonly key: Uint8Array;
  readonly stage: CollectionStage;
  /** The start timestamp of the transaction that queued the row. */
  readonly startTs: Timestamp;
  /** Wall clock of that transaction, milliseconds since the epoch. */
  readonly atMs: number;
  readonly items: readonly WorkItem[];
  /** The items skip the grace period. */
  readonly isUrgent?: boolean;
}

type Work = Pick<WorkRow, "atMs" | "items" | "isUrgent">;

export const workQueue = table({
  prefix: "Sd",
  key: fields({ stage: oneOf({ freed: 1, linked: 2, condemned: 3 }), startTs: u64 }),
  value: { encode: encodeWork, decode: parseWork },
  name: "the garbage collection work",
  repair: "delete",
});

function rangeAfter(stage: CollectionStage, after: Uint8Array | null): Range {
  return workQueue.range({ stage }, after && workQueue.idOf(after));
}

/** The links that each transaction has queued. The writes of a group commit share one row. */
const newLinks = new WeakMap<Transaction, Work>();

/** Queues a link that was written at `linkedMs`. A transaction may call it for any number of links. */
export function addNewLink(transaction: Transaction, item: LinkItem, linkedMs: number): void {
  const { atMs, items } = newLinks.get(transaction) ?? { atMs: 0, items: [] };
  // Garbage collection skips a link that is newer than its row.
  const work = { atMs: Math.max(atMs, linkedMs), items: [...items, item] };
  newLinks.set(transaction, work);
  addWork(transaction, "linked", work);
}

/** Queues work. Call it at most once per stage in a transaction. */
export function addWork(transaction: Transaction, stage: CollectionStage, work: Work): void {
  if (work.items.length === 0) return;
  workQueue.put(transaction, { stage, startTs: transaction.startTs }, work);
}

/** Returns up to `limit` rows after the key `after`, up to `through` if given, oldest first. */
export async function listWork(
  reader: Reader,
  stage: CollectionStage,
  page: {
    readonly after: Uint8Array | null;
    readonly through?: Uint8Array | null;
    readonly limit: number;
  },
): Promise<WorkRow[]> {
  const { after, through = null } = page;
  const all = rangeAfter(stage, after);
  const range = through === null ? all : { ...all, end: keyAfter(through) };
  return (await reader.scan(range, { limit: page.limit })).map((entry) => decodeWork(stage, entry));
}

/** Returns the keys of up to `limit` rows after the key `after`. */
export async function listWorkKeys(
  reader: Reader,
  stage: CollectionStage,
  {
    after,
    ...page
  }: Pick<ScanOptions, "limit" | "mayBeSlow"> & { readonly after: Uint8Array | null },
): Promise<Uint8Array[]> {
  const range = rangeAfter(stage, after);
  const options = { ...page, keysOnly: true };
  return (await reader.scan(range, options)).map(({ key }) => key);
}

/** Returns the rows with these keys, skipping those that no longer exist. */
export async function readWork(
  reader: Reader,
  stage: CollectionStage,
  keys: readonly Uint8Array[],
): Promise<WorkRow[]> {
  const values = await reader.getMany(keys);
  return keys.flatMap((key, index) => {
    const value = values[index] ?? null;
    return value === null ? [] : [decodeWork(stage, { key, value })];
  });
}

function encodeWork(work: Work): Uint8Array {
  const writer = new RecordWriter(workVersion);
  writer.varint(work.atMs);
  writer.varint(work.items.length);
  for (const item of work.items) {
    writer.u8(itemNumbers[item.kind]);
    if (item.kind === "link") writer.text(item.repository);
    writer.digest(item.digest);
  }
  if (work.isUrgent === true) writer.u8(1);
  return writer.finish();
}

function decodeWork(stage: CollectionStage, { key, value }: Entry): WorkRow {
  const { startTs } = workQueue.idOf(key);
  // An unreadable row is processed as an empty one, so what it named is kept.
  return { key, stage, startTs, ...(readable(value, parseWork) ?? { atMs: 0, items: [] }) };
}

function parseWork(value: Uint8Array): Work {
  const reader = new RecordReader(value, workVersion);
  const atMs = reader.varint();
  const items = reader.list(() => readItem(reader));
  return { atMs, items, ...(!reader.done && { isUrgent: true }) };
}

function readItem(reader: RecordReader): WorkItem {
  const number = reader.u8();
  if (number === itemNumbers.link) {
    const repository = reader.text() as RepositoryName;
    return { kind: "link", repository, digest: reader.digest() };
  }
  const kind: Exclude<CollectableKind, "link"> = number === itemNumbers.blob ? "blob" : "content";
  return { kind, digest: reader.digest() };
}
