// The boundary of recovery (docs/development/recovery.md). The rest of the registry uses the stores that
// it returns, and can then assume that commits are never lost and that the clock's history is known.

import type { Env } from "@sampan/env";
import { bindChecks, type HealthCheck } from "@sampan/env/health";
import type { LongSnapshots, Store } from "@sampan/kv/txn";
import type { BlobStore, LoopRunner, MasterKeys } from "../base/index.ts";
import type { ReferenceClock } from "./clocks/reference.ts";
import { watchClocks } from "./clocks/watch.ts";
import { unstableStore } from "./lost-commits/lost-commits.health.ts";
import { watchStores } from "./lost-commits/stores.ts";
import { type Renewable, type Renewing, renewing } from "./renewal.ts";

export interface RecoveryDeps {
  readonly store: Store & Partial<LongSnapshots>;
  readonly blobs: BlobStore;
  readonly runner: LoopRunner;
  readonly masterKeys?: MasterKeys | undefined;
  readonly referenceClocks?: readonly ReferenceClock[] | undefined;
}

export interface Recovery {
  /** Its calls wait while the database may have lost commits. */
  readonly store: RecoveryDeps["store"];
  /** It skips deletions during the hold. */
  readonly blobs: BlobStore;
  readonly healthChecks: readonly HealthCheck[];
  /**
   * Creates an instance now, and another for each new epoch. Each gets a view of `store` that refuses
   * writes once the instance has been replaced.
   */
  serve<I extends Renewable>(create: (own: RecoveryDeps["store"]) => I): Renewing<I>;
}

export function openRecovery(
  env: Env,
  deps: RecoveryDeps,
  options: { readonly instance: string; readonly instanceName?: string | undefined },
): Recovery {
  const { runner, masterKeys, referenceClocks: references = [] } = deps;
  const { store: gated, blobs, watch } = watchStores(env, deps);
  const clocks = watchClocks(env, { store: gated, references }, options);
  const store = { ...gated, transact: clocks.transact, masterKeys };
  return {
    store,
    blobs,
    healthChecks: [...clocks.healthChecks, ...bindChecks(watch, [unstableStore])],
    serve(create) {
      const registry = renewing(env, { store, onChange: watch.onChange }, create);
      const watched = (method: "run" | "runForPulls") => async (signal: AbortSignal) => {
        const work = { isWorker: method === "runForPulls", run: registry[method] };
        await Promise.all([watch.run(signal, runner), clocks.runWith(work, signal, runner)]);
      };
      return {
        ...registry,
        // The store may not be installed yet, so this read must not start the check for lost commits.
        // It comes first, because after that check it would fail on a restarted database.
        ready: () => clocks.resume(deps.store).then(() => registry.ready()),
        acceptServer: () => watch.acceptServer(),
        run: watched("run"),
        runForPulls: watched("runForPulls"),
      };
    },
  };
}
