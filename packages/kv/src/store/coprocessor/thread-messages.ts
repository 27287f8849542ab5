// The messages between the main thread (threads.ts) and a worker thread (worker.ts).

import type { KeyRange } from "../regions/region-guard.ts";
import { countOf } from "../transactional/sorted-names.ts";
import type { Job } from "./evaluation.ts";
import type { PairSource } from "./pair-reader.ts";
import type { Run } from "./run.ts";

/** What a thread reads and evaluates. */
export interface Task extends Pick<PairSource, "locks" | "ranges" | "readTs"> {
  readonly job: Job;
  /** From `Engine.shareSnapshot`. */
  readonly token: number;
  /** True if the snapshot may have raw rows to skip. */
  readonly mayBeMixed?: boolean;
  /** See `RunOptions`. */
  readonly isBackground: boolean;
  /** A divisible request ends its run after about this many entries. With null it never does. */
  readonly pieceEntries: number | null;
}

export type ThreadRequest =
  | { readonly type: "run"; readonly id: number; readonly task: PackedTask }
  | { readonly type: "cancel"; readonly id: number };

/** Each `run` gets one response, even if it is cancelled. */
export type ThreadResponse = { readonly id: number } & (
  | { readonly run: Run }
  | { readonly ioError: { readonly code: string; readonly message: string } }
);

/** Sent while a task runs. See stalled-reads.ts. */
export interface StallReport {
  readonly id: number;
  readonly isStalled: boolean;
}

export interface ThreadData {
  /** See `Capacity.isTight`. */
  readonly isTight: boolean;
  /** Shared memory with the ID of the task that the thread is evaluating at this moment, or 0. */
  readonly evaluating: BigInt64Array;
}

/**
 * A task with all of its bytes in one buffer. They are views of a network frame, which a clone would copy
 * whole, and an index lookup has thousands.
 */
export interface PackedTask extends Omit<Task, "job" | "ranges"> {
  readonly job: Omit<Job, "data">;
  /** The request, and the start and end of each range. */
  readonly bytes: Uint8Array;
  /** The length of each, or -1 for null. */
  readonly lengths: Int32Array;
}

/** Cloning more names would take this thread over a millisecond. The worker searches the lock CF instead. */
const clonedLocksMax = 4096;

export function packTask({ job, locks, ranges, ...rest }: Task): PackedTask {
  const { data, ...settings } = job;
  const lockedKeys = countOf(locks.lockedKeys ?? []) > clonedLocksMax ? null : locks.lockedKeys;
  const parts = [data, ...ranges.flatMap(({ start, end }) => [start, end])];
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + (part?.length ?? 0), 0));
  const lengths = new Int32Array(parts.length);
  let at = 0;
  parts.forEach((part, index) => {
    lengths[index] = part?.length ?? -1;
    if (part !== null) bytes.set(part, at);
    at += part?.length ?? 0;
  });
  return { ...rest, job: settings, locks: { ...locks, lockedKeys }, bytes, lengths };
}

export function unpackTask({ bytes, lengths, ...rest }: PackedTask): Task {
  let [index, at] = [0, 0];
  const take = (): Buffer => {
    const length = Math.max(0, lengths[index++] ?? 0);
    at += length;
    return Buffer.from(bytes.buffer, at - length, length);
  };
  const data = take();
  const ranges = Array.from({ length: (lengths.length - 1) / 2 }, (): KeyRange => {
    const [start, end] = [take(), take()];
    return { start, end: lengths[index - 1] === -1 ? null : end };
  });
  return { ...rest, job: { ...rest.job, data }, ranges };
}
