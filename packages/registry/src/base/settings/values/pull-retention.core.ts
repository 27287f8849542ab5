// Parses the setting `audit_pull_retention`.

import { parseDuration } from "@sampan/env/parse";

/** Harbor's name for the job type and the vendor of its schedule. */
export const purgeAuditLog = "PURGE_AUDIT_LOG";

const dayMs = 24 * 3_600_000;

export const defaultPullRetentionMs = 90 * dayMs;

/** Returns milliseconds, which are infinite for `forever`, or null if the text is invalid. */
export function parsePullRetention(text: string): number | "default" | null {
  if (text === "default") return text;
  if (text === "forever") return Number.POSITIVE_INFINITY;
  const ms = parseDuration(text);
  return ms.ok && ms.value >= dayMs && ms.value <= 10_000 * dayMs ? ms.value : null;
}
