// Pull counts, pull times and the audit entries of pulls.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { dailySweep, loop, withSnapshot } from "../../base/index.ts";
import { listCounters } from "./counters.store.ts";
import { createPullCounter, type PullCounter, type PullCounterOptions } from "./pulls.job.ts";

/** A crashed process leaves its record. Beyond this many, a flush removes those that do not answer. */
const uncheckedCountersMax = 8;

export interface PullsFeature extends Feature {
  /** The /v2/ handlers report each pull to this. */
  readonly counter: PullCounter;
}

export function createPullsFeature(
  env: Env,
  deps: { readonly store: Store },
  options: PullCounterOptions,
): PullsFeature {
  const counter = createPullCounter(env, deps, options);
  const sweeps = loop({
    name: "cleanup after crashed registries",
    effects: "none",
    ...dailySweep,
    async run() {
      const { length } = await withSnapshot(deps.store, listCounters);
      if (length > uncheckedCountersMax) await counter.flushAll(env.clock.monotonic());
    },
  });
  return { routes: [], loops: [counter.loop, sweeps], counter };
}
