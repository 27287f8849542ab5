// The features of the recovery area, except backups, whose blob store the other areas need.

import type { Env } from "@sampan/env";
import { bindChecks, clockLeap } from "@sampan/env/health";
import { type Feature, withDeps } from "../access/index.ts";
import { clocksRoutes } from "./clocks/clocks.api.ts";
import { copiesRoutes } from "./copies/copies.api.ts";
import { createJournalFeature } from "./journal/feature.ts";
import type { Stores } from "./lost-commits/evidence.ts";
import { lostCommitsRoutes } from "./lost-commits/lost-commits.api.ts";
import { lostCommits } from "./lost-commits/lost-commits.health.ts";
import { skipLostNumbers } from "./numbers/skipping.ts";
import { createBlockSaving } from "./replay/block-files.ts";
import { comparisonRoutes } from "./replay/comparison.api.ts";
import { unlistedPurges } from "./replay/comparison.health.ts";
import { createComparison } from "./replay/comparison.job.ts";

export function createRecoveryFeatures(
  env: Env,
  { store, blobs }: Stores,
  options: { readonly instance: string },
): Feature[] {
  return [
    {
      routes: [
        ...withDeps({ env, store, blobs }, lostCommitsRoutes),
        ...clocksRoutes,
        ...copiesRoutes,
        ...comparisonRoutes,
      ],
      loops: [
        skipLostNumbers(env, { store, blobs }),
        createComparison(env, { store, blobs }),
        createBlockSaving(env, { store, blobs }),
      ],
      healthChecks: [
        ...bindChecks({ store }, [lostCommits, unlistedPurges]),
        ...bindChecks({ clock: env.clock, canConfirm: true }, [clockLeap]),
      ],
    },
    createJournalFeature(env, { store, blobs }, options),
  ];
}
