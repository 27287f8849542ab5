// One-time passwords and recovery codes for local accounts (ADR 0057).

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../api/feature.ts";
import { secondFactorRoutes } from "./second-factor.api.ts";
import { passwordWithoutCode } from "./second-factor.health.ts";

export function createSecondFactorFeature(env: Env, { store }: { readonly store: Store }): Feature {
  return {
    routes: secondFactorRoutes,
    healthChecks: bindChecks({ env, store }, [passwordWithoutCode]),
  };
}
