// The features of the projects area.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import type { Feature } from "../../management/feature.ts";
import { ledgerRoutes } from "../import-ledger/ledger.api.ts";
import { importedContentRoutes } from "../imported-content/imported-content.api.ts";
import { importedIdRoutes } from "../imported-ids/ids.api.ts";
import { createProjectsFeature } from "../projects/index.ts";
import { systemPolicyRoutes } from "../system-policy/policies.api.ts";
import { createUndoFeature } from "../trash/undo.ts";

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
