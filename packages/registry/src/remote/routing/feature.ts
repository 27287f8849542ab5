// Mirrors and virtual projects: names that stand for the repositories of other projects.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { dailySweep, loop } from "../../base/index.ts";
import { overrideRoutes } from "./overrides.api.ts";
import { releaseRoute } from "./release.api.ts";
import { reservedHostRoutes } from "./reserved-hosts.api.ts";
import { reservedNameRoutes } from "./reserved-names.api.ts";
import { mirrorSharesName } from "./routing.health.ts";
import { compareNames } from "./shared-names.ts";
import { sweepUnusedNames } from "./unused-names.store.ts";

const lookupEveryMs = 60_000;

export function createRoutingFeature(env: Env, { store }: { readonly store: Store }): Feature {
  return {
    routes: [releaseRoute, ...overrideRoutes, ...reservedHostRoutes, ...reservedNameRoutes],
    loops: [
      loop({
        name: "cleanup of unused names",
        effects: ["deletes-by-rule"],
        everyMs: 7 * dailySweep.everyMs,
        delayMs: dailySweep.delayMs,
        run: (signal) => sweepUnusedNames(env, store, signal),
      }),
      loop({
        name: "lookup of public names at Docker Hub",
        effects: "none",
        everyMs: lookupEveryMs,
        delayMs: lookupEveryMs,
        run: (signal) => compareNames({ env, store }, null, signal),
      }),
    ],
    healthChecks: bindChecks(store, [mirrorSharesName]),
  };
}
