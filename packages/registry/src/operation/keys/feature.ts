// The keys that seal secrets and sign tokens, their rotation, and the master key (ADR 0055).

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { epochsOf } from "../../meta/epoch.ts";
import { masterKeysOf } from "../../meta/master-keys.ts";
import { ignoreUnreadable } from "../../meta/record-bytes.ts";
import { createKeyRoutes } from "./keys.api.ts";
import { keyRotationStuck, masterKeyMissing, masterKeyUnused } from "./keys.health.ts";
import { replaceRevivedKey } from "./lost-revocations.ts";
import { createRotationJob } from "./rotation.job.ts";
import { secretUnreadable } from "./secrets.health.ts";
import type { SwarmKeys } from "./swarm-keys.ts";

export { createMasterKeys, type MasterKeys } from "../../meta/master-keys.ts";
export { checkMasterKey, protectKeys } from "./startup.ts";
export type { SwarmKeys } from "./swarm-keys.ts";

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
