// Decides how long the audit log keeps pulls.

import type { Reader } from "@sampan/kv/txn";
import { parseEventTypes } from "../../events/audit-terms.ts";
import { jobSchedules } from "../../jobs/records.store.ts";
import { readFullConfiguration } from "../configuration/configuration.store.ts";
import { parsePullRetention } from "./pull-retention.core.ts";
import { pullDefault, purgeAuditLog } from "./pull-retention.store.ts";

/**
 * Returns milliseconds, or infinity if an administrator keeps pulls or has scheduled their purge.
 * Returns null if it was never set, in an installation from 0.4.0 or earlier.
 */
export async function readPullRetention(reader: Reader): Promise<number | null> {
  const [configuration, installed, schedule] = await Promise.all([
    readFullConfiguration(reader),
    pullDefault.get(reader, null),
    jobSchedules.get(reader, { type: purgeAuditLog, id: 0 }),
  ]);
  const chosen = parsePullRetention(configuration.audit_pull_retention);
  if (chosen !== "default") return chosen;
  const { audit_retention_hour, include_event_types, dry_run } = schedule?.parameters ?? {};
  const isScheduled =
    Number(audit_retention_hour) > 0 &&
    dry_run !== true &&
    parseEventTypes(include_event_types).has("pull_artifact");
  return isScheduled ? Number.POSITIVE_INFINITY : (installed?.keptMs ?? null);
}
