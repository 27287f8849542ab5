// Decides how long the audit log keeps pulls.

import { type Env, trustedTime } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  defaultPullRetentionMs,
  defaultStarts,
  jobSchedules,
  parseEventTypes,
  parsePullRetention,
  purgeAuditLog,
  readConfiguration,
} from "../../base/index.ts";

/** Returns milliseconds, or infinity if no pull is to be purged by this setting now. */
export async function readPullRetention(env: Env, reader: Reader): Promise<number> {
  const [configuration, start, schedule] = await Promise.all([
    readConfiguration(reader),
    defaultStarts.get(reader, "audit_pull_retention"),
    jobSchedules.get(reader, { type: purgeAuditLog, id: 0 }),
  ]);
  const chosen = parsePullRetention(configuration.audit_pull_retention);
  if (chosen !== "default") return chosen ?? Number.POSITIVE_INFINITY;
  const { audit_retention_hour, include_event_types, dry_run } = schedule?.parameters ?? {};
  const isScheduled =
    Number(audit_retention_hour) > 0 &&
    dry_run !== true &&
    parseEventTypes(include_event_types).has("pull_artifact");
  const isWaiting =
    start !== null &&
    (start.ms === null || trustedTime(env.clock).ageOf(start.ms) <= defaultPullRetentionMs);
  return isScheduled || isWaiting ? Number.POSITIVE_INFINITY : defaultPullRetentionMs;
}
