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
}

export interface JournalState extends BranchIndex {
  /** The name of the branch. The stored property is called `timeline`. */
  readonly timeline: string;
  readonly epoch: string;
  /** The registry that writes. It only avoids double work: two writers are safe. */
  readonly owner: string | null;
  /** Counts the changes of this record, by which the others see that the owner is alive. */
  readonly revision: number;
  /** The last number that a run was given. */
  readonly lastRun: number;
  /** A fill with a higher run number is needed. */
  readonly fillAfter: number;
  /** Deletions since the last fill. */
  readonly deletions: number;
}

export const runsMax = 16;
const deletionsPerFillMin = 1_000;

export function withFillRequest(state: JournalState): JournalState {
  return { ...state, fillAfter: state.lastRun };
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
    if (chosen.length >= 4 && run.rows > rows) break;
    chosen.push(run);
    rows += run.rows;
  }
  return chosen;
}
