// The audit log: searching, following, exporting, verifying, forwarding and purging it.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createStallWatch } from "../../meta/health.ts";
import { createSweepLoop } from "../../meta/sweep-loop.ts";
import { auditRoutes } from "./audit.api.ts";
import { fullEvent } from "./event.api.ts";
import { createEventStreams } from "./event-stream.api.ts";
import { sweepExcluded } from "./excluded-events.job.ts";
import { createExports } from "./export.api.ts";
import { auditForwardingStuck } from "./forwarding.health.ts";
import { createAuditForwarder } from "./forwarding.job.ts";
import { auditPullsUnlimited } from "./pull-retention.health.ts";
import { sweepPulls } from "./pull-retention.job.ts";
import { purgeAuditRoutes } from "./purge-audit.api.ts";
import { createPurgeAuditLog } from "./purge-audit-log.job.ts";

const intervalMs = 10 * 60_000;

export function createAuditFeature(env: Env, deps: { readonly store: Store }): Feature {
  const streams = createEventStreams(env, deps);
  const files = createExports();
  const checkDeps = { env, store: deps.store, findStalls: createStallWatch(env) };
  return {
    routes: [...withDeps({ streams, files }, auditRoutes), ...purgeAuditRoutes],
    jobKinds: [createPurgeAuditLog(deps)],
    healthChecks: bindChecks<typeof checkDeps>(checkDeps, [
      auditForwardingStuck,
      auditPullsUnlimited,
    ]),
    loops: [
      createAuditForwarder(env, { store: deps.store, entryOf: fullEvent }),
      createSweepLoop(env, {
        of: "excluded audit events",
        intervalMs,
        sweep: (signal) => sweepExcluded(env, deps.store, signal),
      }),
      createSweepLoop(env, {
        of: "old pull events",
        intervalMs,
        sweep: (signal) => sweepPulls(env, deps.store, signal),
      }),
    ],
    endStreams() {
      streams.end();
      files.end();
    },
  };
}
