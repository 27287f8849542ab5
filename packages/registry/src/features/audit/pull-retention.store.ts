// Decides how long the audit log keeps pulls. The default of a new installation is a record of its own,
// so that resetting the setting, as `sampan apply` can, never starts a purge in an older installation.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { parseEventTypes } from "../../events/audit-terms.ts";
import { findSchedule } from "../../jobs/records.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";
import { readFullConfiguration } from "../configuration/configuration.store.ts";
import { defaultPullRetentionMs, parsePullRetention } from "./pull-retention.core.ts";

export const purgeAuditLog = "PURGE_AUDIT_LOG";
export const pullDefaultSetting = "audit-pull-default";

export function installPullRetention(transaction: Transaction): void {
  putSetting(transaction, pullDefaultSetting, { keptMs: defaultPullRetentionMs });
}

/**
 * Returns milliseconds, or infinity if an administrator keeps pulls or has scheduled their purge.
 * Returns null if nobody has decided, in an installation from 0.4.0 or earlier.
 */
export async function readPullRetention(reader: Reader): Promise<number | null> {
  const [configuration, installed, schedule] = await Promise.all([
    readFullConfiguration(reader),
    findSetting<{ readonly keptMs: number }>(reader, pullDefaultSetting),
    findSchedule(reader, { type: purgeAuditLog, id: 0 }),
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
