// Commit counters prove that a store once had a later state. After it has changed something, a process
// raises its counter in the store, and then copies it to a file beside the blobs. A store whose counter
// is lower than that file's has lost commits. Each process has its own, so the writes of others hide nothing.
//
//   sampan.epochs/witness-PROCESS   the counter, then the last change: COMMIT_TS KEY_IN_HEX VALUE_SHA256
//
// Routine events raise the counter too. The counter file then ends with `since CHANGE_COUNT`.

import type { Key, Reader, Timestamp, Transaction } from "@sampan/kv/txn";
import type { SideFiles } from "../../base/index.ts";
import { commitCounters, counterIn } from "./tables.store.ts";

export interface CommitCounter {
  readonly process: string;
  readonly count: number;
  /** The count that covers the last change, or 0. A store that has it has lost only routine events. */
  readonly changeCount: number;
  /** The last change before the counter. A store that has it has lost only the counter. */
  readonly change?: CommitRef | undefined;
}

/** Identifies a commit by one of its writes, without the value, which must stay in the store. */
export interface CommitRef {
  readonly commitTs: Timestamp;
  readonly key: Key;
  readonly hash: string;
}

/** Further files are ignored. Processes delete old ones long before that. */
const filesMax = 256;
const prefix = "witness-";
/** Each start adds a counter. This many are replaced by the floor. */
export const countersMax = 64;
/** The name of the highest of the deleted counters, which counts for every process. */
const floor = "floor";

export function putCounter(transaction: Transaction, counter: CommitCounter): void {
  commitCounters.put(transaction, counter.process, counter.count);
}

/** Only a counter above the floor can be missed. */
export async function readFloor(reader: Reader): Promise<number> {
  return (await commitCounters.get(reader, floor)) ?? 0;
}

/** Compare the counter files with the store first, because the floor can hide a lost counter. */
export async function pruneCounters(transaction: Transaction): Promise<void> {
  const counters = await transaction.scan(commitCounters.range(), { limit: countersMax });
  if (counters.length < countersMax) return;
  const count = Math.max(
    await readFloor(transaction),
    ...counters.map(({ value }) => counterIn(value) ?? 0),
  );
  for (const { key } of counters) transaction.delete(key);
  commitCounters.put(transaction, floor, count);
}

/** The reader must have been opened after the counters were read or committed. */
export async function findLostCounters(
  reader: Reader,
  counters: readonly CommitCounter[],
  by: "count" | "changeCount" = "count",
): Promise<CommitCounter[]> {
  if (counters.length === 0) return [];
  const [lowest, ...stored] = await commitCounters.getMany(reader, [
    floor,
    ...counters.map(({ process }) => process),
  ]);
  return counters.filter((counter, at) => Math.max(lowest ?? 0, stored[at] ?? 0) < counter[by]);
}

/** Writes the lost counters again, so that one loss is reported once. Returns true if there were any. */
export async function restoreCounters(
  transaction: Transaction,
  counters: readonly CommitCounter[],
): Promise<boolean> {
  const lost = await findLostCounters(transaction, counters);
  for (const counter of lost.toSorted((a, b) => a.count - b.count))
    putCounter(transaction, counter);
  return lost.length > 0;
}

export function writeCounterFile(files: SideFiles, counter: CommitCounter): Promise<void> {
  const { process, count, changeCount, change } = counter;
  const ref = change ? [change.commitTs, Buffer.from(change.key).toString("hex"), change.hash] : [];
  const words = [count, ...ref, ...(changeCount === count ? [] : ["since", changeCount])];
  return files.write("epochs", prefix + process, Buffer.from(words.join(" ")));
}

export async function readCounterFiles(files: SideFiles): Promise<CommitCounter[]> {
  const names = (await files.list("epochs")).filter((name) => name.startsWith(prefix));
  return Promise.all(names.slice(0, filesMax).map((name) => readCounterFile(files, name)));
}

async function readCounterFile(files: SideFiles, name: string): Promise<CommitCounter> {
  const content = await files.read("epochs", name);
  const count = counterIn(content) ?? 0;
  const [text = "", since = ""] = Buffer.from(content?.subarray(0, 512) ?? [])
    .toString()
    .split(" since ");
  const changeCount = counterIn(Buffer.from(since)) ?? count;
  const counter = { process: name.slice(prefix.length), count, changeCount };
  const [, commitTs, key = "", hash = ""] =
    /^\d+ (\d{1,19}) ([0-9a-f]{2,}) (\w+)$/.exec(text) ?? [];
  if (commitTs === undefined) return counter;
  return { ...counter, change: { commitTs: BigInt(commitTs), key: Buffer.from(key, "hex"), hash } };
}

export function deleteCounterFile(files: SideFiles, process: string): Promise<void> {
  return files.delete("epochs", prefix + process);
}
