// Stores how long a new installation keeps pulls in the audit log. This is not the setting's default
// value, so that resetting it, as `sampan apply` can, never starts a purge in an older installation.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { findSetting, putSetting } from "../../meta/settings.ts";
import { defaultPullRetentionMs } from "./pull-retention.core.ts";

export const pullDefaultSetting = "audit-pull-default";

export function installPullRetention(transaction: Transaction): void {
  putSetting(transaction, pullDefaultSetting, { keptMs: defaultPullRetentionMs });
}

export async function findPullDefault(reader: Reader): Promise<number | null> {
  const stored = await findSetting<{ readonly keptMs: number }>(reader, pullDefaultSetting);
  return stored?.keptMs ?? null;
}
