// The pulls that a process has served and not yet written.

import { type Digest, type RepositoryName, summarizeSilences, type Tag } from "@sampan/oci/model";
import type { TagPull } from "../tags/tag-times.ts";
import {
  type CachePulls,
  cachePullsTogetherMax,
  type LostCaches,
  unnamed,
} from "./caches.store.ts";
import { pullsTogetherMax, type RepositoryPulls } from "./pulls.store.ts";

interface Gathered {
  readonly repository: RepositoryName;
  count: number;
  readonly pulledMs: Map<Digest, number>;
  readonly tags: Map<Tag, TagPull>;
}

export class PullBuffer {
  readonly #timesMax: number;
  #repositories = new Map<RepositoryName, Gathered>();
  #times = 0;
  #caches = new Map<RepositoryName, Map<string, number>>();
  #cacheTimes = 0;
  #lost = new Map<string, readonly number[]>();
  #lostTimes = 0;
  /** The number of pull times that did not fit. */
  dropped = 0;

  /** `timesMax` limits the pull times of manifests and tags together, and those of caches. */
  constructor(timesMax: number) {
    this.#timesMax = timesMax;
  }

  /** Returns true if the buffer should be written now, while there is room for further pulls. */
  isHalfFull(): boolean {
    return 2 * Math.max(this.#times, this.#cacheTimes, this.#lostTimes) > this.#timesMax;
  }

  /** Hot path. */
  addCache(repository: RepositoryName, address: string, pulledMs: number): void {
    const own = this.#caches.get(repository) ?? new Map<string, number>();
    const known = own.get(address);
    if (known === undefined && this.#cacheTimes >= this.#timesMax) {
      this.dropped += 1;
      return;
    }
    if (known === undefined) this.#cacheTimes += 1;
    this.#caches.set(repository, own.set(address, Math.max(known ?? 0, pulledMs)));
  }

  /** What does not fit is summarized, because a recorded loss would postpone all retention. Hot path. */
  setLost(cache: string, lostMs: readonly number[]): void {
    const known = this.#lost.get(cache);
    const added = known === undefined ? 1 + lostMs.length : lostMs.length - known.length;
    if (cache === unnamed || this.#lostTimes + added > this.#timesMax) {
      this.#lost.set(unnamed, summarizeSilences([...(this.#lost.get(unnamed) ?? []), ...lostMs]));
      return;
    }
    this.#lostTimes += added;
    this.#lost.set(cache, lostMs);
  }

  /** If `write` throws, the reports stay, unless newer ones have arrived. */
  async drainLost(write: (lost: LostCaches) => Promise<unknown>): Promise<void> {
    const lost = this.#lost;
    if (lost.size === 0) return;
    this.#lost = new Map();
    this.#lostTimes = 0;
    try {
      await write(lost);
    } catch (error) {
      for (const [cache, lostMs] of lost)
        if (cache === unnamed || !this.#lost.has(cache)) this.setLost(cache, lostMs);
      throw error;
    }
  }

  /** Passes the pulls of caches to `write` in pages. If it throws, the unwritten ones stay. */
  async drainCaches(write: (page: readonly CachePulls[]) => Promise<unknown>): Promise<void> {
    const left = [...this.#caches];
    this.#caches = new Map();
    this.#cacheTimes = 0;
    try {
      while (left.length > 0) {
        await write(left.slice(-cachePullsTogetherMax));
        left.splice(-cachePullsTogetherMax);
      }
    } finally {
      for (const [repository, times] of left)
        for (const [address, pulledMs] of times) this.addCache(repository, address, pulledMs);
    }
  }

  /** Hot path. */
  add(repository: RepositoryName, pull: TagPull, tag: Tag | null, count: number): void {
    let own = this.#repositories.get(repository);
    const known = own?.pulledMs.get(pull.digest);
    if (known === undefined && this.#times >= this.#timesMax) {
      this.dropped += 1;
      return;
    }
    if (own === undefined) {
      own = emptyOf(repository);
      this.#repositories.set(repository, own);
    }
    own.count += count;
    if (known === undefined) this.#times += 1;
    own.pulledMs.set(pull.digest, Math.max(known ?? 0, pull.pulledMs));
    if (tag === null) return;
    const ofTag = own.tags.get(tag);
    if (ofTag === undefined && this.#times >= this.#timesMax) return;
    if (ofTag === undefined) this.#times += 1;
    if (pull.pulledMs >= (ofTag?.pulledMs ?? 0)) own.tags.set(tag, pull);
  }

  /** Adds a page again, but not its counts if they `mayBeWritten`. */
  putBack(page: readonly RepositoryPulls[], mayBeWritten: boolean): void {
    for (const { repository, count, pulledMs, tags } of page) {
      const own = this.#repositories.get(repository) ?? emptyOf(repository);
      if (!mayBeWritten) own.count += count;
      if (this.#times < this.#timesMax) this.#repositories.set(repository, own);
      for (const [digest, atMs] of pulledMs)
        this.add(repository, { digest, pulledMs: atMs }, null, 0);
      for (const [tag, pull] of tags ?? []) this.add(repository, pull, tag, 0);
    }
  }

  /** Removes the counts and pull times. Each page fits in one transaction. */
  takePages(): RepositoryPulls[][] {
    const pages: Gathered[][] = [];
    let keys = pullsTogetherMax;
    /** Returns the repository's part of a page that has room for another key. */
    const partOf = (repository: RepositoryName): Gathered => {
      if (keys + 2 > pullsTogetherMax) {
        pages.push([]);
        keys = 0;
      }
      const page = pages.at(-1) as Gathered[];
      if (page.at(-1)?.repository !== repository) {
        page.push(emptyOf(repository));
        keys += 1;
      }
      keys += 1;
      return page.at(-1) as Gathered;
    };
    for (const { repository, count, pulledMs, tags } of this.#repositories.values()) {
      partOf(repository).count = count;
      for (const [digest, atMs] of pulledMs) partOf(repository).pulledMs.set(digest, atMs);
      for (const [tag, pull] of tags) partOf(repository).tags.set(tag, pull);
    }
    this.#repositories = new Map();
    this.#times = 0;
    return pages;
  }
}

function emptyOf(repository: RepositoryName): Gathered {
  return { repository, count: 0, pulledMs: new Map(), tags: new Map() };
}
