// Commits transactions. The conflict check, the timestamp, the records and the engine call all
// happen in one event-loop tick, so no other commit can interleave and no latches are needed.
// Commits then wait for the disk together, in the engine's group commit.
//
// If the engine fails a write, its WAL may still hold the batch and replay it on reopening. That is
// true even for `disk-full`, because it may be the fsync that failed. Every commit that reached the
// engine is then undetermined, and readers of its keys get an `IoError` until a restart. A write
// that was rejected up front was not applied: it throws an `IoError` if the engine is `closed` or
// failed earlier, and is retried if the engine is `busy`.

import { errorCode } from "@sampan/env";
import { type CommitTimes, onePhaseModifies, type Timestamp } from "../core/index.ts";
import type { WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { TimestampOracle } from "../timestamps/timestamp-oracle.ts";
import type { Mutation } from "../txn/write-buffer.ts";
import type { CountedRanges } from "./counted-ranges.ts";
import type { EmptyRanges } from "./empty-ranges.ts";
import type { EngineWriter } from "./engine-writer.ts";
import { appendModifies } from "./modify-batch.ts";
import type { NewestValues } from "./newest-values.ts";
import type { RecentCommits } from "./recent-commits.ts";

export type CommitResult =
  | {
      readonly type: "committed";
      readonly commitTs: Timestamp;
      /** The size of the commit's batch. */
      readonly bytes: number;
    }
  /** Another transaction committed one of the keys after this one started. */
  | { readonly type: "conflict" }
  /** The engine's write queue is full. */
  | { readonly type: "busy" }
  | { readonly type: "undetermined" };

export interface CommitterDeps {
  readonly oracle: TimestampOracle;
  readonly recent: RecentCommits;
  readonly newest: NewestValues;
  readonly counts: CountedRanges;
  readonly empties: EmptyRanges;
  readonly writer: EngineWriter;
}

/** A batch that has grown beyond this many bytes is not reused for the next commit. */
const batchBytesRetained = 64 * 1024;

// hot path
export class Committer {
  readonly #deps: CommitterDeps;
  #batch = createWriteBatch();

  constructor(deps: CommitterDeps) {
    this.#deps = deps;
  }

  /** `mutations` must be non-empty and sorted by key, with no key twice. */
  async commit(startTs: Timestamp, mutations: readonly Mutation[]): Promise<CommitResult> {
    const { oracle, recent, newest, counts, empties, writer } = this.#deps;
    if (recent.conflicts(mutations, startTs)) return { type: "conflict" };
    writer.check();
    const commitTs = oracle.next();
    const batch = this.#recordsOf(mutations, { startTs, commitTs });
    const { bytes } = batch;
    const commit = recent.begin(commitTs, mutations);
    counts.note(commit);
    for (const { type, name } of mutations) {
      if (type !== "lock") newest.forget(name);
      if (type === "put") empties.notePut(name);
    }
    try {
      if (batch.count > 0) await writer.write(batch, { sync: true });
    } catch (error) {
      const code = errorCode(error);
      const isRefused = code === "closed" || code === "busy";
      recent.settle(commit, isRefused ? "done" : "lost");
      if (code === "closed") throw error;
      return { type: isRefused ? "busy" : "undetermined" };
    }
    recent.settle(commit, "done");
    return { type: "committed", commitTs, bytes };
  }

  /**
   * All commits share one batch, because the engine copies its bytes during the call. A lock
   * mutation writes no record; `RecentCommits` detects its conflicts. Otherwise a frequently locked
   * key would be slow to read until GC removed its records.
   */
  #recordsOf(mutations: readonly Mutation[], times: CommitTimes): WriteBatch {
    if (this.#batch.bytes > batchBytesRetained) this.#batch = createWriteBatch();
    else this.#batch.clear();
    for (const mutation of mutations) {
      if (mutation.type === "lock") continue;
      appendModifies(this.#batch, onePhaseModifies(mutation, times));
    }
    return this.#batch;
  }
}
