// The advisories of an OSV feed, which the built-in scanner matches packages against.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { advisoryRoutes } from "./advisories.api.ts";
import { advisoriesAge, advisoriesUpdate } from "./advisories.health.ts";
import { type Advisories, type AdvisoryOptions, createAdvisories } from "./advisories.job.ts";

export function createAdvisoriesFeature(
  env: Env,
  deps: { readonly store: Store },
  options: AdvisoryOptions,
): Feature & { readonly advisories: Advisories } {
  const advisories = createAdvisories(env, deps, options);
  return {
    advisories,
    routes: withDeps(advisories, advisoryRoutes),
    loops: [advisories.loop],
    healthChecks: bindChecks({ clock: env.clock, store: deps.store, advisories }, [
      advisoriesAge,
      advisoriesUpdate,
    ]),
  };
}
