// In-memory `Storage`, for tests and simulations.

import { assert } from "@sampan/env";
import { type Entry, type Index, limitEntries, noBytes, type Term } from "../entry.ts";
import { confStateOf, emptyConfiguration } from "../members/configuration.ts";
import { noPeer } from "../members/peer-id.ts";
import type { HardState, Snapshot, Storage } from "./storage.ts";

const emptySnapshot: Snapshot = {
  index: 0,
  term: 0,
  members: confStateOf(emptyConfiguration),
  data: noBytes,
};

export class MemoryStorage implements Storage {
  #hardState: HardState = { term: 0, vote: noPeer, commit: 0 };
  #snapshot = emptySnapshot;
  #entries: readonly Entry[] = [];
  /** The ID of the entry before the first one. The entry itself may have been compacted. */
  #start: { readonly term: Term; readonly index: Index } = { term: 0, index: 0 };

  initialState() {
    return { hardState: this.#hardState, members: this.#snapshot.members };
  }

  get firstIndex(): Index {
    return this.#start.index + 1;
  }

  get lastIndex(): Index {
    return this.#start.index + this.#entries.length;
  }

  term(index: Index): Term | null {
    if (index === this.#start.index) return this.#start.term;
    return this.#entries[index - this.firstIndex]?.term ?? null;
  }

  entries(from: Index, to: Index, bytesMax: number): readonly Entry[] | null {
    if (from < this.firstIndex) return null;
    assert(to <= this.lastIndex + 1, `raft: entry ${to - 1} is not in the log`);
    const entries = this.#entries.slice(from - this.firstIndex, to - this.firstIndex);
    return limitEntries(entries, bytesMax);
  }

  snapshot(): Snapshot | null {
    return this.#snapshot;
  }

  setHardState(state: HardState): void {
    this.#hardState = state;
  }

  /** Appends entries, truncating the log at the index of the first. */
  append(entries: readonly Entry[]): void {
    const fresh = entries.filter(({ index }) => index >= this.firstIndex);
    const [first] = fresh;
    if (first === undefined) return;
    assert(
      first.index <= this.lastIndex + 1,
      `raft: the log has a gap before entry ${first.index}`,
    );
    this.#entries = [...this.#entries.slice(0, first.index - this.firstIndex), ...fresh];
  }

  /** Replaces the entire log. Asserts that the snapshot is newer than the previous one. */
  applySnapshot(snapshot: Snapshot): void {
    const isNewer = this.#snapshot.index === 0 || snapshot.index > this.#snapshot.index;
    assert(isNewer, `raft: the snapshot at ${snapshot.index} is out of date`);
    this.#snapshot = snapshot;
    this.#start = { term: snapshot.term, index: snapshot.index };
    this.#entries = [];
  }

  /** Discards the entries up to and including `index`, but retains the term of that entry. */
  compact(index: Index): void {
    const term = this.term(index);
    assert(term !== null && index > this.#start.index, `raft: nothing to compact up to ${index}`);
    this.#entries = this.#entries.slice(index - this.#start.index);
    this.#start = { term, index };
  }
}
