// The purges that lost commits have undone and that recovery repeats. No backup has these records.

import { byManifest, json, single, table } from "../../base/index.ts";

/**
 * Where the store stood when an epoch began. A run takes its number after it has read its events, and
 * before it reads any record. So a row with a higher number describes a later state than the store had,
 * and a row with any other number has no event that the store lacks. No clock is involved.
 */
export interface Cut {
  /** The branch that the store was writing. It is empty if the store knew none. */
  readonly branch: string;
  readonly run: number;
  /** The number of the last event in the log. */
  readonly seq: number;
  /** The times of the pushes that were still in the outbox. They get later numbers, but are older. */
  readonly unsequencedMs: readonly number[];
}

export interface Comparison {
  readonly epoch: string;
  readonly cut: Cut;
  /**
   * `finding` fills `lostPurges`, and `purging` empties it. Only a loss is compared further. Release 0.6.0
   * wrote `unasked` in a copy and after a restore, which leaves all that to a rebuild.
   */
  readonly phase: "unasked" | "finding" | "purging" | "comparing";
  /** The `keyOf` of the last row that the phase has handled. */
  readonly after: string;
  /** When the epoch began. No lost commit has purged a later push. */
  readonly beganMs?: number | undefined;
  /** An earlier epoch has lost changes whose purges are not listed yet. */
  readonly followsLoss?: boolean;
  /** An administrator has let pulls resume before the purges are listed. */
  readonly pullsResumed?: boolean;
  /** The events up to this one have been searched for new pushes. */
  readonly seq: number;
}

/** Without it, nothing is purged again, and a loss waits for an administrator. */
export const comparisons = table({
  prefix: ["epoch", 3],
  key: single,
  value: json<Comparison>(),
  name: "the comparison with the journal",
  ifDamaged: "absent",
  repair: "delete",
});

export interface LostPurge {
  readonly deletedMs: number;
  /** The projects that had purged it. Others, live or deleted, may have it under the same name. */
  readonly projectIds: readonly number[];
}

/** The manifests that lost commits had purged, and that the store has again. */
export const lostPurges = table({
  prefix: ["epoch", 4],
  key: byManifest,
  value: json<LostPurge>(),
  name: "the lost purge of the manifest",
  repair: "delete",
});

/** Returns true while the store may have images that lost commits had purged. */
export function hasPurgesLeft(comparison: Comparison | null): comparison is Comparison & {
  readonly phase: "finding" | "purging";
} {
  return comparison?.phase === "finding" || comparison?.phase === "purging";
}
