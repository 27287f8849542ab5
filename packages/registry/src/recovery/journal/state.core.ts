// Decides when a branch is filled from the metadata store, and which of its runs are merged.

import type { Fill } from "./entries.core.ts";

/** A sequence of rows in key order, stored in parts. */
export interface Run {
  /** `BRANCH.NUMBER-RANDOM` */
  readonly name: string;
  readonly parts: number;
  readonly rows: number;
}

export interface BranchIndex {
  readonly runs: readonly Run[];
  /** Null until the first fill has finished. */
  readonly fill: Fill | null;
  /**
   * A timestamp of the store, in decimal. The branch has every change that was committed until then.
   * Null if none is known. An index that lacks the property was written by release 0.5.0.
   */
  readonly coveredTs?: string | null;
}

export interface JournalState extends BranchIndex {
  /** The name of the branch. The stored property is called `timeline`. */
  readonly timeline: string;
  readonly epoch: string;
  /** The registry that writes. It only avoids double work: two writers are safe. */
  readonly owner: string | null;
  /** Counts the changes of this record, by which the others see that the owner is alive. */
  readonly revision: number;
  /** The last `revision` that a release after 0.5.0 has written. */
  readonly fullRevision?: number;
  /** The last event that such a release has read. Release 0.5.0 moves only the cursor. */
  readonly fullSeq?: number;
  /** The last number that a run was given. */
  readonly lastRun: number;
  /** A fill with a higher run number is needed. */
  readonly fillAfter: number;
  /** Deletions since the last fill. */
  readonly deletions: number;
}

export const runsMax = 16;
/** Every merge replaces the index, and a versioned bucket keeps each copy. */
const runsMergedMin = 8;
const deletionsPerFillMin = 1_000;

export function withFillRequest(state: JournalState): JournalState {
  return { ...state, fillAfter: state.lastRun };
}

/** After changes that the journal may have missed, it claims nothing until the next fill has ended. */
export function withGap(state: JournalState): JournalState {
  const fill = state.fill && { run: state.fill.run, startedMs: state.fill.startedMs };
  return { ...withFillRequest(state), fill, coveredTs: null };
}

export function indexOf({ runs, fill, coveredTs = null }: JournalState): BranchIndex {
  return { runs, fill, coveredTs };
}

export function laterTs(a: string | null = null, b: string | null = null): string | null {
  return a === null || (b !== null && BigInt(b) > BigInt(a)) ? b : a;
}

/** Garbage collection causes no events, so only a fill removes the rows of deleted blobs. */
export function needsFill({ fill, fillAfter, deletions, runs }: JournalState): boolean {
  const rows = runs.reduce((sum, run) => sum + run.rows, 0);
  return (fill?.run ?? 0) <= fillAfter || deletions > Math.max(deletionsPerFillMin, rows / 10);
}

/** Takes the smallest runs, and a larger one only with as many other rows, so it is rarely rewritten. */
export function runsToMerge(runs: readonly Run[]): Run[] {
  if (runs.length <= runsMax) return [];
  const chosen: Run[] = [];
  let rows = 0;
  for (const run of runs.toSorted((a, b) => a.rows - b.rows)) {
    if (chosen.length >= runsMergedMin && run.rows > rows) break;
    chosen.push(run);
    rows += run.rows;
  }
  return chosen;
}
