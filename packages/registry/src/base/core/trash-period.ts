// The period of the recycle bin as text. The registry and its clients share it.

import type { Result } from "@sampan/env";
import { parseBoolean, parseDuration } from "@sampan/env/parse";

const dayMs = 86_400_000;
export const defaultTrashPeriodMs = 7 * dayMs;
export const trashPeriodMsMax = 365 * dayMs;
const periodCharsMax = 64;

const ok = <Value>(value: Value) => ({ ok: true, value }) as const;
const err = (error: string) => ({ ok: false, error }) as const;

/** Returns milliseconds, or 0 for `off`. `on` is seven days. The error is a clause about the input. */
export function parseTrashPeriod(text: string): Result<number, string> {
  if (text.length > periodCharsMax) return err(`has more than ${periodCharsMax} characters`);
  const isOn = /\d/.test(text) ? null : parseBoolean(text);
  if (isOn?.ok) return ok(isOn.value ? defaultTrashPeriodMs : 0);
  const ms = parseDuration(text);
  if (!ms.ok || ms.value === 0) return ms;
  if (ms.value < 1000 || ms.value > trashPeriodMsMax) return err("is out of range");
  return ok(Math.round(ms.value / 1000) * 1000);
}

export function formatTrashPeriod(ms: number): string {
  if (ms === 0) return "off";
  for (const [unit, unitMs] of Object.entries({ d: dayMs, h: 3_600_000, m: 60_000 })) {
    if (ms % unitMs === 0) return `${ms / unitMs}${unit}`;
  }
  return `${ms / 1000}s`;
}

/** Returns the stored form of `trash_retention`. `default` inherits the period of the level above. */
export function normalizeTrashSetting(text: string): Result<string, string> {
  if (/^(default|inherit|)$/i.test(text.trim())) return ok("default");
  const ms = parseTrashPeriod(text);
  if (ms.ok) return ok(formatTrashPeriod(ms.value));
  return err(`${ms.error}; use a duration from 1s to 365d such as 7d, off, or default`);
}
