// Parses the values of the scrub's settings.

import { parseSize } from "@sampan/env/parse";
import { parseTrashPeriod } from "../../core/trash-period.ts";

const rateMin = 64 * 1024;

/** Returns null for an invalid text. */
export function parseScrubInterval(text: string): number | null {
  const ms = parseTrashPeriod(text);
  return ms.ok && (ms.value === 0 || /\d/.test(text)) ? ms.value : null;
}

/** Returns null for an invalid text. */
export function parseScrubRate(text: string): number | null {
  const bytes = parseSize(text.replace(/\/s$/, ""));
  return bytes.ok && bytes.value >= rateMin ? bytes.value : null;
}
