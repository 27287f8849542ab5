// The state machine that applies a group's entries to the node's data. Groups only order the
// entries.

import type { IoError } from "@sampan/env";
import type { EngineSnapshot, Family, WriteBatch } from "../engine/engine.ts";

/** The range [lower, upper) of a group's data keys. */
export interface GroupRange {
  readonly lower: Uint8Array;
  readonly upper: Uint8Array;
}

/** The column families that hold data, as opposed to Raft records. */
export const dataFamilies: readonly Family[] = ["default", "lock", "write"];

export type AmendBatch = (batch: WriteBatch) => Promise<void>;

export interface StateMachine {
  /**
   * Adds a proposal's changes to the batch, or returns why it is rejected. Must be deterministic.
   */
  apply(batch: WriteBatch, data: Uint8Array): IoError | null;
  /**
   * Like `apply`, for a membership change; `context` is what the proposer attached. If this returns
   * an error, the configuration does not change.
   */
  applyChange(batch: WriteBatch, context: Uint8Array): IoError | null;
  /**
   * True if the last applied entries create other groups on this node, as a split does. The write
   * is then synced: those groups start to vote and acknowledge, so a crash must not undo their
   * creation.
   */
  readonly beginsGroups?: boolean;
  /**
   * Set if the last applied entries need changes that depend on this node's own rows. It is called once
   * for the batch of all groups, when the earlier batches are written.
   */
  readonly amend?: AmendBatch | undefined;
  /** Called when everything added to a batch is visible in the engine. */
  applied(): void;
  /** Called before a leader transfer. The next leader gets the entries that this proposes. */
  handingOver?(): void;
  /** The column families of a snapshot's rows. The default is `dataFamilies`. */
  readonly families?: readonly Family[];
  /** Adds a snapshot's metadata to the batch and returns the range whose rows must follow. */
  beginSnapshot(batch: WriteBatch, view: EngineSnapshot): Promise<GroupRange>;
  /** Adds changes to the batch that replace the local data with a snapshot. */
  restore(batch: WriteBatch, data: Uint8Array): void;
  /**
   * Set if the state machine must read the rows of the last restored snapshot. It is called once they are
   * written. Later writes and the snapshot's acknowledgement wait for it, and its failure stops the node.
   */
  readonly readRestored?: (() => Promise<void>) | undefined;
}

/** A state machine over a fixed range whose entries are encoded write batches. */
export function createPlainStateMachine(range: GroupRange): StateMachine {
  return {
    apply(batch, data) {
      batch.append(data);
      return null;
    },
    applyChange: () => null,
    applied: () => undefined,
    beginSnapshot: async () => range,
    restore(batch, data) {
      deleteRows(batch, range);
      batch.append(data);
    },
  };
}

export function deleteRows(batch: WriteBatch, { lower, upper }: GroupRange): void {
  for (const family of dataFamilies) batch.deleteRange(family, lower, upper);
}
