// Marks prove that a store once had a later state. After it has changed something, a process raises its
// mark in the store, and then copies it to a side file, the witness. A store whose mark is lower than
// a witness has lost commits. Each process has its own mark, so the writes of others hide nothing.
//
//   SV epoch 2 PROCESS              the mark, in decimal
//   sampan.epochs/witness-PROCESS   the same

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { SideFiles } from "../../blobs/side-files.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";

export interface Mark {
  readonly process: string;
  readonly count: number;
}

/** Further files are ignored. Processes delete old ones long before that. */
const witnessesMax = 256;
const prefix = "witness-";

const keyOf = ({ process }: Mark) => bytes(featurePrefix("epoch", 2) + process);
const encode = ({ count }: Mark) => Buffer.from(String(count));

/** A missing or damaged mark counts as 0. */
function decode(value: Uint8Array | null = null): number {
  const text = Buffer.from(value?.subarray(0, 16) ?? []).toString();
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

export function putMark(transaction: Transaction, mark: Mark): void {
  transaction.put(keyOf(mark), encode(mark));
}

/** The reader must have been opened after the marks were read or committed. */
export async function findLostMarks(reader: Reader, marks: readonly Mark[]): Promise<Mark[]> {
  if (marks.length === 0) return [];
  const stored = await reader.getMany(marks.map(keyOf));
  return marks.filter(({ count }, at) => decode(stored[at]) < count);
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
  return files.write("epochs", prefix + mark.process, encode(mark));
}

export async function readWitnesses(files: SideFiles): Promise<Mark[]> {
  const names = (await files.list("epochs")).filter((name) => name.startsWith(prefix));
  return Promise.all(
    names
      .slice(0, witnessesMax)
      .map(async (name) => ({
        process: name.slice(prefix.length),
        count: decode(await files.read("epochs", name)),
      })),
  );
}

export function deleteWitness(files: SideFiles, process: string): Promise<void> {
  return files.delete("epochs", prefix + process);
}
