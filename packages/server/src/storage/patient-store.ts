// Repeats the calls to a shared store that fail while a registry starts. Later, clients and background
// loops retry for themselves, but a failed step of the start would end the process.

import type { Env } from "@sampan/env";
import { ServerChangedError } from "@sampan/kv/txn";
import { overriding } from "@sampan/registry/blobs/overriding";
import type { ClaimDeps } from "./blob-claims.ts";
import type { RecordStore } from "./records.ts";
import { retryUntilUp, type StoreWait } from "./shared-store.ts";

export type Retry = <T>(call: () => Promise<T>) => Promise<T>;

/** A start fails if the database is restarted or replaced more often than this during one step. */
const serverChangesMax = 8;

/** Another server may lack what the step has written, so the whole step runs again. */
export async function repeatStep<T>(
  env: Env,
  wait: StoreWait,
  acceptServer: () => Promise<void> | undefined,
  step: () => Promise<T>,
): Promise<T> {
  for (let changes = 0; ; changes += 1) {
    try {
      if (changes > 0) await retryUntilUp(env, wait, async () => acceptServer());
      return await retryUntilUp(env, wait, step);
    } catch (error) {
      if (!(error instanceof ServerChangedError) || changes === serverChangesMax) throw error;
    }
  }
}

/** Repeats single calls rather than the whole claim, because a take-over code works only once. */
export function patientBucket({ store, blobs, claims }: ClaimDeps, retry: Retry): ClaimDeps {
  return {
    store,
    blobs: overriding(blobs, { stat: (location) => retry(() => blobs.stat(location)) }),
    claims: {
      list: () => retry(() => claims.list()),
      add: (id) => retry(() => claims.add(id)),
      remove: (id) => retry(() => claims.remove(id)),
    },
  };
}

export function patientUntil(
  env: Env,
  store: RecordStore,
  started: AbortSignal,
  wait: StoreWait,
): RecordStore {
  const retry = <T>(call: () => Promise<T>) =>
    started.aborted ? call() : retryUntilUp(env, wait, call);
  return {
    ...store,
    // A transaction that throws has not committed.
    transact: (body) => retry(() => store.transact(body)),
    snapshot(at, options) {
      if (started.aborted) return store.snapshot(at, options);
      return retry(() => store.snapshot(at, options)).then((snapshot) =>
        overriding(snapshot, {
          get: (key) => retry(() => snapshot.get(key)),
          getMany: (keys) => retry(() => snapshot.getMany(keys)),
          scan: (...what) => retry(() => snapshot.scan(...what)),
          scanLatin1: (...what) => retry(() => snapshot.scanLatin1(...what)),
          scanJoined: (...what) => retry(() => snapshot.scanJoined(...what)),
          count: (...what) => retry(() => snapshot.count(...what)),
        }),
      );
    },
  };
}
