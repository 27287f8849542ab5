// Lost commits: noticing them, keeping their blobs, and the administrator's decision.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import type { Stores } from "./evidence.ts";
import { gateStore } from "./gated-store.ts";
import { keepingBlobs } from "./kept-blobs.ts";
import { lostCommitsRoutes } from "./lost-commits.api.ts";
import { lostCommits, unstableStore } from "./lost-commits.health.ts";
import { EpochWatch } from "./watch.ts";

/** Returns the stores that the rest of the registry must use, and the loop that every process runs. */
export function watchStores(env: Env, stores: Stores) {
  const watch = new EpochWatch(env, stores);
  const store = { ...gateStore(stores.store, watch), epochs: watch };
  const watchChecks = bindChecks(watch, [unstableStore]);
  return {
    store,
    blobs: keepingBlobs(env, { store, blobs: stores.blobs }, watch),
    watch,
    watchChecks,
  };
}

export function createLostCommitsFeature(env: Env, { store, blobs }: Stores): Feature {
  return {
    routes: withDeps({ env, store, blobs }, lostCommitsRoutes),
    healthChecks: bindChecks({ store }, [lostCommits]),
  };
}
