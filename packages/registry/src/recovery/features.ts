// The features of the recovery area, except backups, whose blob store the other areas need.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import type { Feature } from "../../management/feature.ts";
import { createClocksFeature } from "../clocks/index.ts";
import { createComparisonFeature } from "../comparison/index.ts";
import { createCopiesFeature } from "../copies/index.ts";
import { createJournalFeature } from "../journal/index.ts";
import { createLostCommitsFeature } from "../lost-commits/index.ts";
import { createNumbersFeature } from "../numbers/index.ts";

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
