// The history of each tag, and rollbacks.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createArtifactContent } from "../artifacts/artifact-content.ts";
import { createExpiryLoop } from "./expiry.job.ts";
import { historyRoute } from "./history.api.ts";
import { rollbackRoute } from "./rollback.api.ts";

export function createTagHistoryFeature(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
): Feature {
  return {
    routes: [historyRoute, ...withDeps(createArtifactContent(env, deps), [rollbackRoute])],
    loops: [createExpiryLoop(env, deps.store)],
  };
}
