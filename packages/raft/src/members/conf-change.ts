// Membership changes as they are written to the log (Ongaro's thesis, chapter 4).

import type { PeerId } from "./peer-id.ts";

export interface MemberChange {
  /**
   * `update` does not change the configuration; it only carries a context for the state machine.
   */
  readonly type: "add-voter" | "add-learner" | "remove" | "update";
  /** A change for `noPeer` is skipped. */
  readonly peer: PeerId;
}

export interface ConfChange {
  /** etcd's ConfChange (1) or ConfChangeV2 (2). Version 1 has one change and no transition. */
  readonly version: 1 | 2;
  /**
   * `auto` uses a joint configuration only if there are several changes. The leader leaves a joint
   * configuration automatically, except with `explicit`, where the caller proposes an empty change.
   */
  readonly transition: "auto" | "implicit" | "explicit";
  readonly changes: readonly MemberChange[];
  readonly context: Uint8Array;
}

/** Returns null if the change needs no joint configuration. */
export function jointTransition({
  transition,
  changes,
}: ConfChange): { autoLeave: boolean } | null {
  if (transition === "auto" && changes.length <= 1) return null;
  return { autoLeave: transition !== "explicit" };
}

export function leavesJoint({ transition, changes }: ConfChange): boolean {
  return transition === "auto" && changes.length === 0;
}
