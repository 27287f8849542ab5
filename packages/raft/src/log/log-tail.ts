// The in-memory end of the log that is not yet known to be persisted (etcd's "unstable"):
//
//   storage │ being written │ not yet returned in a Ready
//           start           unsent                        last
//
// A received snapshot precedes the entries until it is persisted too.

import { assert } from "@sampan/env";
import type { Entry, EntryId, Index, Term } from "../entry.ts";
import type { EmitLogEvent } from "./log-event.ts";
import type { Snapshot } from "./storage.ts";

export class LogTail {
  readonly #emit: EmitLogEvent;
  #entries: readonly Entry[] = [];
  #start: Index;
  #unsent: Index;
  #snapshot: Snapshot | null = null;
  #isSnapshotSent = false;

  constructor(start: Index, emit: EmitLogEvent) {
    this.#start = start;
    this.#unsent = start;
    this.#emit = emit;
  }

  /** The index of the first entry, even if the tail is empty. */
  get start(): Index {
    return this.#start;
  }

  /** The index of the first entry that has not been returned in a Ready. */
  get unsent(): Index {
    return this.#unsent;
  }

  get count(): number {
    return this.#entries.length;
  }

  get snapshot(): Snapshot | null {
    return this.#snapshot;
  }

  /** Null if everything is persisted. */
  get lastIndex(): Index | null {
    if (this.#entries.length > 0) return this.#start + this.#entries.length - 1;
    return this.#snapshot?.index ?? null;
  }

  /** Returns null if the index is not in the tail. */
  term(index: Index): Term | null {
    if (index >= this.#start) return this.#entries[index - this.#start]?.term ?? null;
    return this.#snapshot?.index === index ? this.#snapshot.term : null;
  }

  /** Returns the entries [from, to), which must all be in the tail. */
  slice(from: Index, to: Index): readonly Entry[] {
    const end = this.#start + this.#entries.length;
    assert(
      this.#start <= from && from <= to && to <= end,
      `raft: [${from}, ${to}) is outside the log tail`,
    );
    return this.#entries.slice(from - this.#start, to - this.#start);
  }

  nextEntries(): readonly Entry[] {
    return this.#entries.slice(this.#unsent - this.#start);
  }

  nextSnapshot(): Snapshot | null {
    return this.#isSnapshotSent ? null : this.#snapshot;
  }

  /** Records that the caller has taken the next entries and snapshot to write them. */
  handedOut(): void {
    this.#unsent = this.#start + this.#entries.length;
    this.#isSnapshotSent = this.#snapshot !== null;
  }

  /** Drops the persisted entries up to this one, unless another leader has overwritten it since. */
  stored({ term, index }: EntryId): void {
    const ours = this.term(index);
    if (ours === null) this.#emit({ type: "stored-is-gone", index });
    else if (index < this.#start) this.#emit({ type: "stored-is-snapshot", index });
    else if (ours !== term) this.#emit({ type: "stored-is-other", stored: { term, index }, ours });
    else {
      this.#entries = this.#entries.slice(index + 1 - this.#start);
      this.#start = index + 1;
      this.#unsent = Math.max(this.#unsent, this.#start);
    }
  }

  snapshotStored(index: Index): void {
    if (this.#snapshot?.index !== index) return;
    this.#snapshot = null;
    this.#isSnapshotSent = false;
  }

  restore(snapshot: Snapshot): void {
    this.#entries = [];
    this.#start = snapshot.index + 1;
    this.#unsent = this.#start;
    this.#snapshot = snapshot;
    this.#isSnapshotSent = false;
  }

  /** Appends consecutive entries, truncating the tail at the index of the first. */
  append(entries: readonly Entry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    const { index } = first;
    const end = this.#start + this.#entries.length;
    if (index === end) {
      this.#entries = [...this.#entries, ...entries];
      return;
    }
    if (index <= this.#start) {
      this.#emit({ type: "tail-replaced", index });
      this.#entries = entries;
      this.#start = index;
    } else {
      this.#emit({ type: "tail-cut", index });
      this.#entries = [...this.slice(this.#start, index), ...entries];
    }
    this.#unsent = Math.min(this.#unsent, index);
  }
}
