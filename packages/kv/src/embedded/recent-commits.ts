// The commits that are in flight or newer than the oldest open transaction. This process is the
// only writer, so write conflicts (the first committer wins) are detected here without reading the
// disk: a key was written or locked after an open transaction's start if and only if one of these
// commits did so.

import { assert } from "@sampan/env";
import type { Timestamp } from "../core/index.ts";
import type { Mutation } from "../txn/write-buffer.ts";

export interface Commit {
  readonly commitTs: Timestamp;
  /** The keys, sorted and unique. Values are not retained here. */
  readonly names: readonly string[];
  /**
   * `done` means on disk, or rejected. `lost` means that the engine failed, and the outcome is
   * unknown until a restart.
   */
  readonly state: "in-flight" | "done" | "lost";
  /** Resolves when the commit is no longer in flight. */
  readonly settled: Promise<void>;
}

interface OpenCommit extends Commit {
  state: Commit["state"];
  settle(): void;
}

/**
 * Limits on the number and size of retained keys. Beyond them the oldest commits are evicted, and
 * transactions that started before those get a conflict.
 */
export const recentKeysMax = 200_000;
export const recentBytesMax = 32 * 1024 * 1024;
/** The list is compacted once this many evicted entries make up at least half of it. */
const headMax = 1024;

// hot path
export class RecentCommits {
  /** The latest commit_ts of each key. */
  readonly #newest = new Map<string, Timestamp>();
  /** In timestamp order. Entries before `#head` have been evicted and are null. */
  #commits: (OpenCommit | null)[] = [];
  #head = 0;
  #keys = 0;
  #bytes = 0;
  /** The in-flight and lost commits, in timestamp order, and indexed by key. */
  readonly #pending = new Set<OpenCommit>();
  readonly #pendingByName = new Map<string, OpenCommit[]>();
  #newestTs: Timestamp;
  /** Commits up to this timestamp may have been evicted while a transaction still needed them. */
  #forgottenTs: Timestamp = 0n;

  /** Everything already in the store must have been committed before `openTs`. */
  constructor(openTs: Timestamp) {
    this.#newestTs = openTs;
  }

  get keys(): number {
    return this.#keys;
  }

  /** The total size of the retained keys. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of commits that are in flight or lost. */
  get pending(): number {
    return this.#pending.size;
  }

  /** An upper bound on the timestamps of all commits, complete or in flight. */
  get newestTs(): Timestamp {
    return this.#newestTs;
  }

  /** Returns whether a transaction that started at `startTs` has a write conflict on any key. */
  conflicts(mutations: readonly Mutation[], startTs: Timestamp): boolean {
    if (startTs < this.#forgottenTs) return true;
    for (const { name } of mutations) {
      const newest = this.#newest.get(name);
      if (newest !== undefined && newest > startTs) return true;
    }
    return false;
  }

  /**
   * Must be called in the tick in which `commitTs` was issued, so that no reader misses the commit.
   */
  begin(commitTs: Timestamp, mutations: readonly Mutation[]): Commit {
    let settle: () => void = () => undefined;
    const settled = new Promise<void>((resolve) => {
      settle = resolve;
    });
    const names = mutations.map(({ name }) => name);
    const commit: OpenCommit = { commitTs, names, state: "in-flight", settled, settle };
    this.#newestTs = commitTs;
    this.#commits.push(commit);
    this.#keys += names.length;
    this.#bytes += bytesOf(names);
    this.#pending.add(commit);
    for (const name of names) {
      this.#newest.set(name, commitTs);
      const pending = this.#pendingByName.get(name);
      if (pending === undefined) this.#pendingByName.set(name, [commit]);
      else pending.push(commit);
    }
    return commit;
  }

  settle(commit: Commit, state: "done" | "lost"): void {
    const open = commit as OpenCommit;
    assert(open.state === "in-flight", "recent commits: a commit was resolved twice");
    open.state = state;
    if (state === "done") this.#removePending(open);
    open.settle();
  }

  /** Returns the key's newest pending commit that a read at `readTs` must see, or null. */
  pendingOf(name: string, readTs: Timestamp): Commit | null {
    const pending = this.#pendingByName.get(name);
    if (pending === undefined) return null;
    return pending.findLast((commit) => commit.commitTs <= readTs) ?? null;
  }

  /** Like `pendingOf`, for any key in [start, end). A null `end` is unbounded. */
  pendingWithin(start: string, end: string | null, readTs: Timestamp): Commit | null {
    for (const commit of this.#pending) {
      if (commit.commitTs > readTs) return null;
      const first = firstFrom(commit.names, start);
      if (first !== null && (end === null || first < end)) return commit;
    }
    return null;
  }

  /**
   * Evicts the commits before `oldestTs`, the oldest open transaction's start (null if none is
   * open).
   */
  forget(oldestTs: Timestamp | null): void {
    for (;;) {
      const commit = this.#commits[this.#head];
      if (commit === undefined || commit === null || commit.state !== "done") break;
      const isOld = oldestTs === null || commit.commitTs < oldestTs;
      if (!isOld && this.#keys <= recentKeysMax && this.#bytes <= recentBytesMax) break;
      if (!isOld) this.#forgottenTs = commit.commitTs;
      this.#commits[this.#head] = null;
      this.#head += 1;
      this.#keys -= commit.names.length;
      this.#bytes -= bytesOf(commit.names);
      for (const name of commit.names) {
        if (this.#newest.get(name) === commit.commitTs) this.#newest.delete(name);
      }
    }
    if (this.#head < headMax || this.#head * 2 < this.#commits.length) return;
    this.#commits = this.#commits.slice(this.#head);
    this.#head = 0;
  }

  #removePending(commit: OpenCommit): void {
    this.#pending.delete(commit);
    for (const name of commit.names) {
      const pending = this.#pendingByName.get(name) ?? [];
      if (pending.length === 1) this.#pendingByName.delete(name);
      else pending.splice(pending.indexOf(commit), 1);
    }
  }
}

export function bytesOf(names: readonly string[]): number {
  let bytes = 0;
  for (const name of names) bytes += name.length;
  return bytes;
}

/** Returns the first name at or after `start` in a sorted list. */
function firstFrom(names: readonly string[], start: string): string | null {
  return names[indexFrom(names, start)] ?? null;
}

/** Returns the number of names before `start` in a sorted list. */
export function indexFrom(names: readonly string[], start: string): number {
  let low = 0;
  let high = names.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const name = names[middle] ?? "";
    if (name < start) low = middle + 1;
    else high = middle;
  }
  return low;
}
