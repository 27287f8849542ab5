// Pull counts, pull times and the audit entries of pulls.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { createPullCounter, type PullCounter, type PullCounterOptions } from "./pulls.job.ts";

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
  return { routes: [], loops: [counter], counter };
}
