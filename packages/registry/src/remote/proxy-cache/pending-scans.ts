// Bridges the time between caching an image and the end of its first scan, during which the vulnerability
// policy denies it. This file allows nothing: the policy checks whichever image is then served.

import { type Env, ok } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import type { Snapshot } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { withSnapshot } from "../../base/index.ts";
import { createManifestKinds, recentStates, statManifest } from "../../content/index.ts";
import { isUnfinished, readImageRecords, runnableImagesOf } from "../../security/index.ts";
import { keyOf } from "./manifest-fills.ts";
import type { CacheDeps, CachedRepository } from "./upstream.ts";

export interface PendingScanOptions {
  /** How long after an image is stored its pulls wait for its scan. */
  readonly scanWaitMs?: number | undefined;
}

export interface PendingScans {
  /** Resolves when the manifest's images are scanned, or are no longer worth waiting for. */
  wait(repository: CachedRepository, digest: Digest): Promise<unknown>;
  /** Returns the tag's earlier images, newest first, if it has awaited a scan ever since it moved. */
  earlierImages(repository: CachedRepository, tag: Tag): Promise<Digest[]>;
}

/** An agent waits 20 s for a response, and the download takes part of that. */
const scanWaitMsDefault = 10_000;
const pollMs = 100;
/** An image that has no scan queued this long after it was stored is not expected to get one. */
const queuedWithinMs = 60_000;
/** A tag can move several times while the scanner is behind. Older images are not tried. */
const earlierImagesMax = 4;

export function createPendingScans(
  env: Env,
  deps: CacheDeps,
  { scanWaitMs = scanWaitMsDefault }: PendingScanOptions,
): PendingScans {
  const { store, tasks } = deps;
  const kinds = createManifestKinds(deps);
  const waits = new SingleFlight<string, unknown>();

  /** Returns the time at which each image that awaits its first scan was stored. */
  async function pendingSince(reader: Snapshot, repository: RepositoryName, root: Digest) {
    const stat = (digest: Digest) => statManifest(reader, repository, { type: "digest", digest });
    const manifest = await stat(root);
    const images = manifest && (await runnableImagesOf({ reader, repository, kinds, manifest }));
    if (images === null) return [];
    const records = await readImageRecords(reader, repository, images);
    const times = images.map(async (digest, index) => {
      const record = records[index] ?? null;
      if (record?.result) return [];
      const storedMs = (await stat(digest))?.pushedMs ?? 0;
      const isExpected = record === null && Math.abs(env.clock.now() - storedMs) < queuedWithinMs;
      return isExpected || isUnfinished(record) ? [storedMs] : [];
    });
    return (await Promise.all(times)).flat();
  }

  async function poll(repository: RepositoryName, digest: Digest, signal: AbortSignal) {
    for (;;) {
      const times = await withSnapshot(store, (reader) => pendingSince(reader, repository, digest));
      if (times.every((storedMs) => Math.abs(env.clock.now() - storedMs) >= scanWaitMs))
        return ok(null);
      await env.clock.sleep(pollMs, signal);
    }
  }

  return {
    wait: (repository, digest) =>
      waits.run(keyOf(repository, digest), () =>
        tasks.run(scanWaitMs, (signal) => poll(repository.name, digest, signal)),
      ),
    earlierImages: ({ project, name: repository }, tag) =>
      withSnapshot(store, async (reader) => {
        const name = { projectId: project.id, repository, tag };
        const [current, ...earlier] = await recentStates(reader, name, earlierImagesMax + 1);
        if (!current?.digest) return [];
        // If only a platform that was cached later is pending, clients already have the new index.
        const times = await pendingSince(reader, repository, current.digest);
        if (!times.some((storedMs) => storedMs <= current.pushedMs)) return [];
        const images: Digest[] = [];
        for (const { digest } of earlier) {
          if (digest === null) break;
          images.push(digest);
        }
        return images;
      }),
  };
}
