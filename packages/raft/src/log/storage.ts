// A peer's read-only view of its persistent state, which survives a crash. The caller writes what
// each `Ready` contains. memory-storage.ts is the in-memory implementation.

import type { Entry, Index, Term } from "../entry.ts";
import type { ConfState } from "../members/configuration.ts";
import type { PeerId } from "../members/peer-id.ts";

/** State that must be persisted. Without it a peer could vote twice or revoke committed entries. */
export interface HardState {
  readonly term: Term;
  readonly vote: PeerId;
  readonly commit: Index;
}

/** Replaces all entries up to and including `index`. */
export interface Snapshot {
  readonly index: Index;
  readonly term: Term;
  readonly members: ConfState;
  /** Opaque to Raft. */
  readonly data: Uint8Array;
}

/** All methods are synchronous. A disk failure is thrown and is fatal to the peer. */
export interface Storage {
  initialState(): { readonly hardState: HardState; readonly members: ConfState };
  /** The index of the first entry or, if the log is empty, of the next one. */
  readonly firstIndex: Index;
  /** `firstIndex - 1` if the log is empty. */
  readonly lastIndex: Index;
  /** Also works for `firstIndex - 1`. Returns null if the entry is missing or was compacted. */
  term(index: Index): Term | null;
  /**
   * Returns [from, to) up to `bytesMax`, but at least one entry; null if `from` was compacted. For applied
   * entries that must first be read from a disk, it may return none, and call `sendEntries` later.
   */
  entries(from: Index, to: Index, bytesMax: number): readonly Entry[] | null;
  /**
   * Returns a snapshot at or near the applied index, or null if none is ready. Raft then retries.
   */
  snapshot(): Snapshot | null;
}
