// The features of the recovery area, except backups, whose blob store the other areas need.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../access/index.ts";
import type { BlobStore } from "../base/index.ts";
import { createClocksFeature } from "./clocks/feature.ts";
import { createComparisonFeature } from "./comparison/feature.ts";
import { createCopiesFeature } from "./copies/feature.ts";
import { createJournalFeature } from "./journal/feature.ts";
import { createLostCommitsFeature } from "./lost-commits/feature.ts";
import { createNumbersFeature } from "./numbers/feature.ts";

export function createRecoveryFeatures(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
  options: { readonly instance: string },
): Feature[] {
  return [
    createLostCommitsFeature(env, deps),
    createClocksFeature(env),
    createCopiesFeature(),
    createNumbersFeature(env, deps),
    createJournalFeature(env, deps, options),
    createComparisonFeature(env, deps),
  ];
}
