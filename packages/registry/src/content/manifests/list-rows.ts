// The list index: rows that order a repository's artifacts by push time, size and pull time, and that name
// its charts and its untagged artifacts (ADR 0008). tags/tag-rows.ts has the rows of its tags.
//
// A transaction that lists an existing manifest locks its pull time, and one that unlists it deletes the
// row that a pull would move. Both therefore conflict with the recording of a pull.

import type { Transaction } from "@sampan/kv/txn";
import {
  byManifest,
  digest,
  empty,
  falling,
  fields,
  flag,
  helmTypePrefix,
  oneSnapshot,
  project,
  readable,
  repository,
  table,
  varint,
} from "../../base/index.ts";
import type { ManifestOf, ManifestRecord } from "./manifest-records.ts";

const byPushTime = fields({ repository, pushedMs: falling, digest });
const row = { value: empty, name: "a row of the list index for", repair: "delete" } as const;

/**
 * The value is true if the rows of the orders and of a chart were written with it. It is empty for an
 * artifact from before the list index, until its repair.
 */
export const pushTimeRows = table({ ...row, prefix: "Sy", key: byPushTime, value: flag });

/** The same order, for all repositories of a project. */
export const projectPushTimeRows = table({
  prefix: "SY",
  key: fields({ project, pushedMs: falling, repository, digest }),
  ...row,
});

const byValue = fields({ repository, value: falling, pushedMs: falling, digest });
export const sizeRows = table({ prefix: ["lists", 1], key: byValue, ...row });
/** The time is 0 before the first pull. */
export const pullTimeRows = table({ prefix: ["lists", 2], key: byValue, ...row });
/** The charts, whether they are listed or not. */
export const chartRows = table({ prefix: ["lists", 3], key: byManifest, ...row });
export const untaggedRows = table({ prefix: ["lists", 5], key: byPushTime, ...row });

export const orderRows = { size: sizeRows, pull_time: pullTimeRows } as const;
export type Order = keyof typeof orderRows;
export const orders = Object.keys(orderRows) as readonly Order[];

/** Returns the ID of the manifest's rows that are ordered by push time. */
export function pushTimeOf({ repository, digest, link }: Omit<Listed, "pull">) {
  return { repository, digest, pushedMs: link.pushedMs };
}

export const isIndexed = (pushTimeRow: Uint8Array | null | undefined): boolean =>
  pushTimeRow != null && pushTimeRows.decode(pushTimeRow);

/** A manifest with the records that its rows follow from. */
export interface Listed extends ManifestOf {
  readonly link: ManifestRecord;
  /** The record of its pull time, if it has one. */
  readonly pull: Uint8Array | null;
}

const rowsPage = 1_000;

export function orderRowOf(order: Order, { repository, digest, link, pull }: Listed) {
  const value = order === "size" ? link.totalBytes : (readable(pull, varint.decode) ?? 0);
  return { repository, value, pushedMs: link.pushedMs, digest };
}

export function isChart({ artifactType }: Pick<ManifestRecord, "artifactType">): boolean {
  return artifactType?.startsWith(helmTypePrefix) === true;
}

export function putChartRow(transaction: Transaction, of: Omit<Listed, "pull">): void {
  if (isChart(of.link)) chartRows.put(transaction, of, true);
}

export function putListRows(transaction: Transaction, of: Listed): void {
  pushTimeRows.put(transaction, pushTimeOf(of), true);
  for (const order of orders) orderRows[order].put(transaction, orderRowOf(order, of), true);
  putChartRow(transaction, of);
}

export async function deleteOrderRow(
  transaction: Transaction,
  order: Order,
  of: Listed,
): Promise<void> {
  const isUnknown = order === "pull_time" && of.pull && readable(of.pull, varint.decode) === null;
  if (isUnknown) await searchAndDelete(transaction, order, of);
  else orderRows[order].delete(transaction, orderRowOf(order, of));
}

/** Scans the repository's rows, for a manifest whose records are unreadable or gone. */
export async function searchAndDelete(
  transaction: Transaction,
  order: Order,
  { repository, digest }: ManifestOf,
): Promise<void> {
  const range = orderRows[order].range({ repository });
  const options = { limit: rowsPage };
  for await (const ids of orderRows[order].idPages(oneSnapshot(transaction), range, options)) {
    for (const id of ids) if (id.digest === digest) orderRows[order].delete(transaction, id);
  }
}

/** Call it in the transaction that replaces the manifests' pull times with `pulledMs`. */
export async function movePullRows(
  transaction: Transaction,
  pulls: readonly (Listed & { readonly pulledMs: number })[],
): Promise<void> {
  if (pulls.length === 0) return;
  const marks = await transaction.getMany(pulls.map((each) => pushTimeRows.key(pushTimeOf(each))));
  for (const [index, each] of pulls.entries()) {
    if (!isIndexed(marks[index])) continue;
    await deleteOrderRow(transaction, "pull_time", each);
    pullTimeRows.put(transaction, { ...pushTimeOf(each), value: each.pulledMs }, true);
  }
}
