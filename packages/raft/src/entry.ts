// Raft log entries and their sizes.

import type { ConfChange } from "./members/conf-change.ts";

/** The election term, starting at 1. */
export type Term = number;
/** A log index, starting at 1. */
export type Index = number;

/** Identifies an entry. Two logs that contain the same ID are identical up to that entry. */
export interface EntryId {
  readonly term: Term;
  readonly index: Index;
}

export interface Entry extends EntryId {
  /** Empty in a configuration change and in a new leader's first entry. */
  readonly data: Uint8Array;
  readonly change: ConfChange | null;
}

/** An entry without its term and index, which the leader assigns. */
export type Proposal = Pick<Entry, "data" | "change">;

export const noBytes = new Uint8Array();
export const emptyProposal: Proposal = { data: noBytes, change: null };

/** The approximate wire size of an entry without its payload. */
const headBytes = 12;
const changeBytes = 4;

/**
 * The size of the user data: 0 for a leader's first entry and for leaving a joint configuration.
 */
export function payloadBytes({ data, change }: Proposal): number {
  if (change === null) return data.length;
  return change.changes.length * changeBytes + change.context.length;
}

export function entriesBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += headBytes + payloadBytes(entry);
  return bytes;
}

/** Returns the longest prefix that fits in `bytesMax`, but at least one entry. */
export function limitEntries(entries: readonly Entry[], bytesMax: number): readonly Entry[] {
  let bytes = 0;
  for (const [at, entry] of entries.entries()) {
    bytes += headBytes + payloadBytes(entry);
    if (bytes > bytesMax && at > 0) return entries.slice(0, at);
  }
  return entries;
}
