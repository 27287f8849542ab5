// Stores how long a new installation keeps pulls in the audit log. This is not the setting's default
// value, so that resetting it, as `sampan apply` can, never starts a purge in an older installation.

import type { Transaction } from "@sampan/kv/txn";
import { setting } from "../../meta/table.ts";
import { defaultPullRetentionMs } from "./pull-retention.core.ts";

/** Harbor's name for the job type and the vendor of its schedule. */
export const purgeAuditLog = "PURGE_AUDIT_LOG";

/** Without it, pulls stay until an administrator sets their retention. */
export const pullDefault = setting<{ readonly keptMs: number }>("audit-pull-default", {
  name: "the default retention of pulls in the audit log",
  repair: "delete",
});

export function installPullRetention(transaction: Transaction): void {
  pullDefault.put(transaction, null, { keptMs: defaultPullRetentionMs });
}
