// Remembers which repository of one registry has a blob, so that a copy to another repository can
// mount the blob instead of uploading it. A stale entry is harmless: the mount becomes an upload.
// It also lets concurrent copies take turns on a blob that they share, so it is uploaded only once.

import { Semaphore } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest, RepositoryName } from "../../model/index.ts";

/** The cache as seen from one target repository. */
export interface MountCandidates {
  /** Returns another repository that had the blob, or null. */
  find(digest: Digest): RepositoryName | null;
  /** Records that the target repository has the blob. */
  add(digest: Digest): void;
  /** Runs `work` once no other work on this blob is running. `waited` is true if some was. */
  exclusively<Value>(
    digest: Digest,
    signal: AbortSignal,
    work: (waited: boolean) => Promise<Value>,
  ): Promise<Value>;
}

export interface MountCache {
  forRepository(name: RepositoryName): MountCandidates;
}

const entriesMax = 10_000;

export function createMountCache(): MountCache {
  const repositories = new BoundedCache<Digest, RepositoryName>({ max: entriesMax });
  const turns = new Semaphore(Number.POSITIVE_INFINITY, { perKeyMax: 1 });
  return {
    forRepository: (name) => ({
      exclusively(digest, signal, work) {
        const waited = !turns.hasRoom(1, digest);
        return turns.run(1, () => work(waited), { key: digest, signal });
      },
      find(digest) {
        const found = repositories.get(digest);
        return found === undefined || found === name ? null : found;
      },
      add: (digest) => repositories.set(digest, name),
    }),
  };
}
