// Repeats the calls to a shared store that fail while a registry starts. Later, clients and background
// loops retry for themselves, but a failed step of the start would end the process.

import type { Env } from "@sampan/env";
import { overriding } from "@sampan/registry/blobs/overriding";
import type { RecordStore } from "./records.ts";
import { retryUntilUp, type StoreWait } from "./shared-store.ts";

export function patientWhile(
  env: Env,
  store: RecordStore,
  isStarting: () => boolean,
  wait: StoreWait,
): RecordStore {
  const retry = <T>(call: () => Promise<T>) =>
    isStarting() ? retryUntilUp(env, wait, call) : call();
  return {
    ...store,
    // A transaction that throws has not committed.
    transact: (body) => retry(() => store.transact(body)),
    snapshot(at, options) {
      if (!isStarting()) return store.snapshot(at, options);
      return retry(() => store.snapshot(at, options)).then((snapshot) =>
        overriding(snapshot, {
          get: (key) => retry(() => snapshot.get(key)),
          getMany: (keys) => retry(() => snapshot.getMany(keys)),
          scan: (...what) => retry(() => snapshot.scan(...what)),
        }),
      );
    },
  };
}
