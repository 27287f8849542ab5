// The audit log: searching, following, exporting, verifying, forwarding and purging it.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import { loop } from "../../base/index.ts";
import { auditRoutes } from "./audit.api.ts";
import { fullEvent } from "./event.api.ts";
import { createEventStreams } from "./event-stream.api.ts";
import { sweepExcluded } from "./excluded-events.job.ts";
import { createExports } from "./export.api.ts";
import { createAuditForwarder } from "./forwarding.job.ts";
import { sweepPulls } from "./pull-retention.job.ts";
import { purgeAuditRoutes } from "./purge-audit.api.ts";
import { createPurgeAuditLog } from "./purge-audit-log.job.ts";

const sweep = { everyMs: 10 * 60_000, delayMs: 10 * 60_000 };

export function createAuditFeature(env: Env, deps: { readonly store: Store }): Feature {
  const streams = createEventStreams(env, deps);
  const files = createExports();
  return {
    routes: [...withDeps({ streams, files }, auditRoutes), ...purgeAuditRoutes],
    jobKinds: [createPurgeAuditLog(deps)],
    loops: [
      createAuditForwarder(env, { store: deps.store, entryOf: fullEvent }),
      loop({
        name: "cleanup of excluded audit events",
        effects: ["deletes-by-rule"],
        ...sweep,
        run: (signal) => sweepExcluded(env, deps.store, signal),
      }),
      loop({
        name: "cleanup of old pull events",
        effects: ["deletes-by-rule"],
        ...sweep,
        run: (signal) => sweepPulls(env, deps.store, signal),
      }),
    ],
    endStreams() {
      streams.end();
      files.end();
    },
  };
}
