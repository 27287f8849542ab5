// Image signatures: the trusted signers, the stored verdicts and the gate for pulls.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import { withMinimum } from "../../content/index.ts";
import type { PolicyFeature } from "../policy-feature.ts";
import { createSignatureCheck, type SignatureCheckDeps } from "./pull-check.ts";
import { signerRoutes } from "./signers.api.ts";
import { signerChecks } from "./signers.health.ts";
import { createVerdictConsumer, createVerdictRefresher } from "./verdict-updates.job.ts";

export { createVerdicts } from "./verdicts.ts";

export function createSigningFeature(env: Env, deps: SignatureCheckDeps): PolicyFeature {
  return {
    routes: signerRoutes,
    pullChecks: withMinimum(createSignatureCheck(env, deps)),
    consumers: [createVerdictConsumer(deps.verdicts)],
    healthChecks: bindChecks(deps.store, signerChecks),
    loops: [createVerdictRefresher(env, deps)],
  };
}
