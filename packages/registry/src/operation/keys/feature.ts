// The keys that seal secrets and sign tokens, their rotation, and the master key (ADR 0055).

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { type Feature, replaceRevivedKey, type SwarmKeys } from "../../access/index.ts";
import { epochsOf, ignoreUnreadable, masterKeysOf } from "../../base/index.ts";
import { createKeyRoutes } from "./keys.api.ts";
import { keyRotationStuck, masterKeyMissing, masterKeyUnused } from "./keys.health.ts";
import { createRotationJob } from "./rotation.job.ts";
import { secretUnreadable } from "./secrets.health.ts";

export function createKeysFeature(
  env: Env,
  { store, swarmKeys }: { readonly store: Store; readonly swarmKeys?: SwarmKeys | undefined },
): Feature {
  const masters = masterKeysOf(store);
  epochsOf(store).onBegin(async (transaction, epoch) => {
    await replaceRevivedKey(env, masters, transaction, epoch).catch(ignoreUnreadable);
  });
  return {
    routes: createKeyRoutes(swarmKeys),
    loops: [createRotationJob(env, { store, masters })],
    healthChecks: bindChecks({ env, store }, [
      keyRotationStuck,
      masterKeyMissing,
      masterKeyUnused,
      secretUnreadable,
    ]),
  };
}
