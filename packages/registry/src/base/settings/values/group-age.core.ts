// The setting `oidc_groups_max_age`: how long the groups of an ID token count if no refresh renews it.

import { parseDuration } from "@sampan/env/parse";

export const defaultGroupAgeMs = 24 * 3_600_000;

/** Returns milliseconds, which are infinite for `forever`, or null if the text is no such limit. */
export function parseGroupAge(text: string): number | null {
  if (text === "forever") return Number.POSITIVE_INFINITY;
  const ms = parseDuration(text);
  return ms.ok && ms.value > 0 ? ms.value : null;
}
