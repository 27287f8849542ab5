// The history of each tag.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { createExpiryLoop } from "./expiry.job.ts";
import { historyRoute } from "./history.api.ts";

export function createTagHistoryFeature(env: Env, deps: { readonly store: Store }): Feature {
  return {
    routes: [historyRoute],
    loops: [createExpiryLoop(env, deps.store)],
  };
}
