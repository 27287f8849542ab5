// Keeps bytes in the blob store while a backup may still read them. The whole registry deletes
// through `deferringBlobs`, so no caller has to know of backups: records are removed as usual, and
// only the bytes wait. See holds.store.ts for why this is safe.

import { type Env, errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type BlobLocation,
  type BlobStore,
  deletedTogetherMax,
  isReadOnly,
  isStoreFailure,
  type Loop,
  loop,
  overriding,
  withSnapshot,
} from "../../base/index.ts";
import { listHolds } from "../../content/index.ts";
import {
  deferDeletions,
  deleteExpiredHolds,
  deleteKeys,
  listDueDeletions,
  listExpiredHolds,
} from "./holds.store.ts";

interface DeletionDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
}

export const catchUpEveryMs = 5_000;

/** Wraps the blob store so that its deletions are queued while any backup is running. */
export function deferringBlobs(env: Env, { store, blobs }: DeletionDeps): BlobStore {
  /** If the store fails, the bytes stay, and the sweep finds them later as orphans. */
  async function mayDeleteNow(locations: readonly BlobLocation[]): Promise<boolean> {
    try {
      if ((await withSnapshot(store, listHolds)).length === 0) return true;
      await deferDeletions(store, locations);
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot check for running backups; unused blobs will be deleted later", {
        error: errorMessage(error),
      });
    }
    return false;
  }

  return overriding(blobs, {
    async delete(location) {
      if (await mayDeleteNow([location])) await blobs.delete(location);
    },
    async deleteAll(locations) {
      if (await mayDeleteNow(locations)) await blobs.deleteAll(locations);
    },
  });
}

/** Removes expired holds and performs the deletions that are due. `blobs` is the unwrapped store. */
export function createDeferredDeletions(env: Env, deps: DeletionDeps): Loop {
  return loop({
    name: "cleanup after a backup",
    effects: "mixed",
    everyMs: catchUpEveryMs,
    delayMs: catchUpEveryMs,
    async run(signal) {
      await expireHolds(env, deps.store);
      await deleteDue(env, deps, signal);
    },
  });
}

async function expireHolds(env: Env, store: Store): Promise<void> {
  if ((await withSnapshot(store, listExpiredHolds)).length === 0) return;
  const deleted = await deleteExpiredHolds(store);
  if (deleted.ok && deleted.value > 0) {
    env.log.warn("ended backups that stopped renewing their hold", { count: deleted.value });
  }
}

async function deleteDue(
  env: Env,
  { store, blobs }: DeletionDeps,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const due = await withSnapshot(store, (reader) => listDueDeletions(reader, deletedTogetherMax));
    if (due.length === 0 || (await isReadOnly(store))) return;
    // The rows go first, so that a blob that cannot be deleted does not block the queue. The sweep
    // removes what a failure or a crash leaves.
    const keys = due.map(({ key }) => key);
    if (!(await deleteKeys(store, keys)).ok) return;
    await blobs.deleteAll(due.map(({ location }) => location));
    await env.clock.sleep(0);
  }
}
