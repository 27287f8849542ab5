// Reads the pairs that a query sees, in batches that start small, for queries with a limit, and grow.

import type { Clock } from "@sampan/env";
import type { Timestamp } from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import {
  type Batch,
  type ReadLocks,
  SnapshotReader,
  type SnapshotView,
} from "../transactional/snapshot-reader.ts";

export { type Batch, type Blocked, keyAfter } from "../transactional/snapshot-reader.ts";

/** All but the view and the clock can be cloned to another thread. */
export interface PairSource {
  readonly view: SnapshotView;
  readonly clock: Clock;
  readonly readTs: Timestamp;
  /** In the request's order. A descending scan starts with the last. */
  readonly ranges: readonly KeyRange[];
  readonly locks: ReadLocks;
}

export interface PairOptions {
  readonly isDescending: boolean;
  readonly readsCommitTs: boolean;
  /** The engine scans long ranges on its own threads. */
  readonly isBackground: boolean;
}

const entriesFirst = 128;
const entriesMax = 1024;

/** It holds no resource, so it needs no closing. */
export class PairReader {
  readonly #reader: SnapshotReader;
  readonly #isBackground: boolean;
  #entriesWanted = entriesFirst;

  constructor({ view, clock, readTs, ranges, locks }: PairSource, options: PairOptions) {
    const { isDescending: reverse, readsCommitTs } = options;
    this.#reader = new SnapshotReader(view, clock, {
      readTs,
      ranges: reverse ? ranges.toReversed() : ranges,
      reverse,
      keysOnly: false,
      withCommitTs: readsCommitTs,
      // A lock does not have the commit timestamp, so the client must resolve even a committed one.
      locks: readsCommitTs ? { ...locks, committedLocks: [] } : locks,
    });
    this.#isBackground = options.isBackground;
  }

  /** Returns the next batch, without a promise if it is cached. The caller owns its bytes. */
  next(): Maybe<Batch> {
    const wanted = this.#entriesWanted;
    this.#entriesWanted = Math.min(4 * wanted, entriesMax);
    // Changing threads costs more than reading a short range.
    return this.#reader.next(wanted, this.#isBackground && wanted === entriesMax);
  }
}
