// Collects pulls in memory and writes them every few seconds, so that a pull itself writes nothing. A
// crash loses the pulls of those seconds.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { Mutex, sleepUnlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { TagPull } from "../../content/tag-times.ts";
import { createPullLog } from "./pull-log.job.ts";
import { addPulls, pullsTogetherMax, type RepositoryPulls } from "./pulls.store.ts";

export interface PulledBy {
  /** Null if the client is anonymous; such a pull is not in the audit log. */
  readonly actor: string | null;
  /** Null if the manifest was pulled by digest. */
  readonly tag: Tag | null;
  /** False records the pull in the audit log only, and leaves counts and pull times unchanged. */
  readonly isCounted?: boolean;
}

export interface PullCounter {
  /** Hot path. */
  note(repository: RepositoryName, digest: Digest, by: PulledBy | null): void;
  /** Writes the pulls that were noted before the call. A failure is logged. */
  flush(): Promise<void>;
  /** Runs until the signal is aborted, then writes the remaining pulls. */
  run(signal: AbortSignal): Promise<void>;
}

const writeMs = 10_000;
/** Limits between two writes: repositories, and manifests and tags of each. Others are dropped. */
const repositoriesMax = 10_000;
const manifestsMax = pullsTogetherMax / 2 - 1;
const tagsMax = manifestsMax;

interface Gathered {
  count: number;
  readonly pulledMs: Map<Digest, number>;
  readonly tags: Map<Tag, TagPull>;
}

export function createPullCounter(env: Env, { store }: { readonly store: Store }): PullCounter {
  const log = createPullLog(env, { store });
  let gathered = new Map<RepositoryName, Gathered>();

  async function write(): Promise<void> {
    const pulls = gathered;
    gathered = new Map();
    let page: RepositoryPulls[] = [];
    let keys = 0;
    for (const [repository, { count, pulledMs, tags }] of pulls) {
      const ownKeys = 1 + pulledMs.size + tags.size;
      if (keys + ownKeys > pullsTogetherMax) {
        // A batch that keeps conflicting is dropped.
        await addPulls(store, page);
        [page, keys] = [[], 0];
      }
      page.push({ repository, count, pulledMs, tags });
      keys += ownKeys;
    }
    if (page.length > 0) await addPulls(store, page);
  }

  const writes = new Mutex();
  const flush = (): Promise<void> =>
    writes.run(async () => {
      try {
        await write();
        await log.write();
      } catch (error) {
        if (!(error instanceof IoError || error instanceof StoreError)) throw error;
        env.log.warn("cannot update pull counts", { error: errorMessage(error) });
      }
    });

  return {
    flush,
    note(repository, digest, by) {
      const actor = by?.actor ?? null;
      const tag = by?.tag ?? null;
      if (actor !== null) log.note({ repository, digest, actor, tag });
      if (by?.isCounted === false) return;
      let pulls = gathered.get(repository);
      if (pulls === undefined) {
        if (gathered.size >= repositoriesMax) return;
        pulls = { count: 0, pulledMs: new Map(), tags: new Map() };
        gathered.set(repository, pulls);
      }
      pulls.count += 1;
      const pulledMs = env.clock.now();
      if (pulls.pulledMs.size < manifestsMax || pulls.pulledMs.has(digest)) {
        pulls.pulledMs.set(digest, pulledMs);
      }
      if (tag !== null && (pulls.tags.size < tagsMax || pulls.tags.has(tag))) {
        pulls.tags.set(tag, { digest, pulledMs });
      }
    },
    async run(signal) {
      while (!signal.aborted) {
        await sleepUnlessAborted(env.clock, writeMs, signal);
        await flush();
      }
    },
  };
}
