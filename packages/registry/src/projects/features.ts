// The features of the projects area.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../access/index.ts";
import type { BlobStore } from "../base/index.ts";
import { importedIdRoutes } from "./imports/ids.api.ts";
import { importedContentRoutes } from "./imports/imported-content.api.ts";
import { ledgerRoutes } from "./imports/ledger.api.ts";
import { createProjectsFeature } from "./lifecycle/feature.ts";
import { systemPolicyRoutes } from "./system-policy/policies.api.ts";
import { createUndoFeature } from "./undo/feature.ts";

export function createProjectFeatures(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
  options: { readonly graceMs: number },
): Feature[] {
  return [
    createProjectsFeature(env, deps),
    { routes: systemPolicyRoutes },
    createUndoFeature(env, deps, options),
    { routes: [...importedContentRoutes, ...importedIdRoutes, ...ledgerRoutes] },
  ];
}
