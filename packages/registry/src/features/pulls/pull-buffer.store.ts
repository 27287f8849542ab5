// The pulls that a process has served and not yet written.

import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { TagPull } from "../../content/tags/tag-times.ts";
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
  /** The number of pull times of manifests that did not fit. */
  dropped = 0;

  /** `timesMax` limits the pull times of manifests and tags together. */
  constructor(timesMax: number) {
    this.#timesMax = timesMax;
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

  /** Adds the times of a page whose write failed, but not its counts, which may have been written. */
  putBack(page: readonly RepositoryPulls[]): void {
    for (const { repository, pulledMs, tags } of page) {
      for (const [digest, atMs] of pulledMs)
        this.add(repository, { digest, pulledMs: atMs }, null, 0);
      for (const [tag, pull] of tags ?? []) this.add(repository, pull, tag, 0);
    }
  }

  /** Empties the buffer. Each page fits in one transaction. */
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
