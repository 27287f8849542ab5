// The list index: rows that order a repository's artifacts by size and by pull time, that name its charts
// and its untagged artifacts, and that order its tags (ADR 0008). The keys follow
// `featurePrefix("lists", kind)`. Those up to 5 have no values:
//
//   1  repository:text ~bytes:u64 ~pushedMs:u64 digest      by size
//   2  repository:text ~pulledMs:u64 ~pushedMs:u64 digest   by pull time, which is 0 before the first pull
//   3  repository:text digest                               the charts, listed or not
//   4                                                       the artifacts of older releases have rows
//   5  repository:text ~pushedMs:u64 digest                 the artifacts without a tag
//   6  repository:text ~pushedMs:u64 tag:text               the tags (tags/tag-rows.ts)
//   7  name:text                                            when a list last needed these rows compared
//
// The value of an artifact's push-time row is `indexedMark` if rows 1 to 3 were written with it. Older
// releases write an empty value and leave these rows alone, so counts show what they have pushed or deleted.
//
// A transaction that lists an existing manifest locks its pull time, and one that unlists it deletes the
// row that a pull would move. Both therefore conflict with the recording of a pull.

import type { Key, Transaction } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { helmTypePrefix } from "../../features/charts/chart.core.ts";
import { decodeNumber, parseNumber } from "../../features/pulls/pull-records.store.ts";
import { digestSegment, fallingSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, pushTimeKey, under } from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import type { ManifestOf, ManifestRecord } from "./manifest-records.ts";

export const orderPrefixes = {
  size: featurePrefix("lists", 1),
  pull_time: featurePrefix("lists", 2),
} as const;
export type Order = keyof typeof orderPrefixes;
export const orders = Object.keys(orderPrefixes) as readonly Order[];

export const chartsPrefix = featurePrefix("lists", 3);
export const listsBuiltKey = (): Key => bytes(featurePrefix("lists", 4));
export const untaggedPrefix = featurePrefix("lists", 5);
export const wantedPrefix = featurePrefix("lists", 7);

export function untaggedKey({ repository, digest }: ManifestOf, pushedMs: number): Key {
  return bytes(
    untaggedPrefix + textSegment(repository) + fallingSegment(pushedMs) + digestSegment(digest),
  );
}

export function putUntaggedRow(transaction: Transaction, of: Listed): void {
  transaction.put(untaggedKey(of, of.link.pushedMs), noBytes);
}

export const indexedMark = Uint8Array.of(1);
export const isIndexed = (pushTimeRow: Uint8Array | null | undefined): boolean =>
  pushTimeRow?.[0] === indexedMark[0];

/** A manifest with the records that its rows follow from. */
export interface Listed extends ManifestOf {
  readonly link: ManifestRecord;
  /** The record of its pull time, if it has one. */
  readonly pull: Uint8Array | null;
}

const noBytes = Buffer.alloc(0);
const rowsPage = 1_000;

export function orderPrefix(order: Order, repository: RepositoryName): string {
  return orderPrefixes[order] + textSegment(repository);
}

function rowKey(order: Order, { repository, digest, link }: Listed, value: number): Key {
  const place = fallingSegment(value) + fallingSegment(link.pushedMs);
  return bytes(orderPrefix(order, repository) + place + digestSegment(digest));
}

export function orderKey(order: Order, of: Listed): Key {
  return rowKey(order, of, order === "size" ? of.link.totalBytes : decodeNumber(of.pull));
}

export function chartKey({ repository, digest }: ManifestOf): Key {
  return bytes(chartsPrefix + textSegment(repository) + digestSegment(digest));
}

export function isChart({ artifactType }: Pick<ManifestRecord, "artifactType">): boolean {
  return artifactType?.startsWith(helmTypePrefix) === true;
}

export function putChartRow(transaction: Transaction, of: Omit<Listed, "pull">): void {
  if (isChart(of.link)) transaction.put(chartKey(of), noBytes);
}

export function putListRows(transaction: Transaction, of: Listed): void {
  transaction.put(pushTimeKey(of.repository, of.link.pushedMs, of.digest), indexedMark);
  for (const order of orders) transaction.put(orderKey(order, of), noBytes);
  putChartRow(transaction, of);
}

export async function deleteOrderRow(
  transaction: Transaction,
  order: Order,
  of: Listed,
): Promise<void> {
  const isUnknown = order === "pull_time" && of.pull && readable(of.pull, parseNumber) === null;
  if (isUnknown) await searchAndDelete(transaction, order, of);
  else transaction.delete(orderKey(order, of));
}

/** Scans the repository's rows, for a manifest whose records are unreadable or gone. */
export async function searchAndDelete(
  transaction: Transaction,
  order: Order,
  { repository, digest }: ManifestOf,
): Promise<void> {
  const range = under(orderPrefix(order, repository));
  const ending = bytes(digestSegment(digest));
  const options = { limit: rowsPage, keysOnly: true };
  for await (const rows of scanPages(oneSnapshot(transaction), range, options)) {
    for (const { key } of rows) {
      if (Buffer.compare(key.subarray(-ending.length), ending) === 0) transaction.delete(key);
    }
  }
}

/** Call it in the transaction that replaces the manifests' pull times with `pulledMs`. */
export async function movePullRows(
  transaction: Transaction,
  pulls: readonly (Listed & { readonly pulledMs: number })[],
): Promise<void> {
  if (pulls.length === 0) return;
  const marks = await transaction.getMany(
    pulls.map(({ repository, digest, link }) => pushTimeKey(repository, link.pushedMs, digest)),
  );
  for (const [index, each] of pulls.entries()) {
    if (!isIndexed(marks[index])) continue;
    await deleteOrderRow(transaction, "pull_time", each);
    transaction.put(rowKey("pull_time", each, each.pulledMs), noBytes);
  }
}
