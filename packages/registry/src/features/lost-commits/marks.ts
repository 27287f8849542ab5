// Marks prove that a store once had a later state. After it has changed something, a process raises its
// mark in the store, and then copies it to a side file, the witness. A store whose mark is lower than
// a witness has lost commits. Each process has its own mark, so the writes of others hide nothing.
//
//   sampan.epochs/witness-PROCESS   the mark, then the last change: COMMIT_TS KEY_IN_HEX VALUE_SHA256

import type { Key, Reader, Timestamp, Transaction } from "@sampan/kv/txn";
import type { SideFiles } from "../../blobs/side-files.ts";
import { markIn, storedMarks } from "./tables.store.ts";

export interface Mark {
  readonly process: string;
  readonly count: number;
  /** The last change before the mark. A store that has it has lost only the mark. */
  readonly change?: Trace | undefined;
}

/** A receipt without the value, which must stay in the store. */
export interface Trace {
  readonly commitTs: Timestamp;
  readonly key: Key;
  readonly hash: string;
}

/** Further files are ignored. Processes delete old ones long before that. */
const witnessesMax = 256;
const prefix = "witness-";
/** Each start adds a mark. This many are replaced by the floor. */
export const marksMax = 64;
/** The name of the highest of the deleted marks, which counts for every process. */
const floor = "floor";

export function putMark(transaction: Transaction, mark: Mark): void {
  storedMarks.put(transaction, mark.process, mark.count);
}

/** Only a mark above the floor can be missed. */
export async function readFloor(reader: Reader): Promise<number> {
  return (await storedMarks.get(reader, floor)) ?? 0;
}

/** Compare the witnesses with the store first, because the floor can hide a lost mark. */
export async function pruneMarks(transaction: Transaction): Promise<void> {
  const marks = await transaction.scan(storedMarks.range(), { limit: marksMax });
  if (marks.length < marksMax) return;
  const count = Math.max(
    await readFloor(transaction),
    ...marks.map(({ value }) => markIn(value) ?? 0),
  );
  for (const { key } of marks) transaction.delete(key);
  storedMarks.put(transaction, floor, count);
}

/** The reader must have been opened after the marks were read or committed. */
export async function findLostMarks(reader: Reader, marks: readonly Mark[]): Promise<Mark[]> {
  if (marks.length === 0) return [];
  const [lowest, ...stored] = await storedMarks.getMany(reader, [
    floor,
    ...marks.map(({ process }) => process),
  ]);
  return marks.filter(({ count }, at) => Math.max(lowest ?? 0, stored[at] ?? 0) < count);
}

/** Writes the lost marks again, so that one loss is reported once. Returns true if there were any. */
export async function restoreMarks(
  transaction: Transaction,
  marks: readonly Mark[],
): Promise<boolean> {
  const lost = await findLostMarks(transaction, marks);
  for (const mark of lost.toSorted((a, b) => a.count - b.count)) putMark(transaction, mark);
  return lost.length > 0;
}

export function writeWitness(files: SideFiles, mark: Mark): Promise<void> {
  const { process, count, change } = mark;
  const trace = change
    ? [change.commitTs, Buffer.from(change.key).toString("hex"), change.hash]
    : [];
  return files.write("epochs", prefix + process, Buffer.from([count, ...trace].join(" ")));
}

export async function readWitnesses(files: SideFiles): Promise<Mark[]> {
  const names = (await files.list("epochs")).filter((name) => name.startsWith(prefix));
  return Promise.all(names.slice(0, witnessesMax).map((name) => readWitness(files, name)));
}

async function readWitness(files: SideFiles, name: string): Promise<Mark> {
  const content = await files.read("epochs", name);
  const mark = { process: name.slice(prefix.length), count: markIn(content) ?? 0 };
  const text = Buffer.from(content?.subarray(0, 512) ?? []).toString();
  const [, commitTs, key = "", hash = ""] =
    /^\d+ (\d{1,19}) ([0-9a-f]{2,}) (\w+)$/.exec(text) ?? [];
  if (commitTs === undefined) return mark;
  return { ...mark, change: { commitTs: BigInt(commitTs), key: Buffer.from(key, "hex"), hash } };
}

export function deleteWitness(files: SideFiles, process: string): Promise<void> {
  return files.delete("epochs", prefix + process);
}
