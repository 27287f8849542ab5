// Formats the times of the admin verbs, and parses their lifetimes.

import { parseDuration } from "@sampan/env/parse";
import { expectParsed, invalidValue } from "../../input.ts";

/** Drops the milliseconds from an ISO 8601 time. Returns undefined for Harbor's zero time. */
export function wholeSeconds(time: string | undefined): string | undefined {
  return time === undefined || time.startsWith("0001-") ? undefined : time.replace(/\.\d+Z$/, "Z");
}

const units = {
  s: { ms: 1_000, name: "seconds" },
  m: { ms: 60_000, name: "minutes" },
  h: { ms: 3_600_000, name: "hours" },
  d: { ms: 86_400_000, name: "days" },
} as const;

export type TimeUnit = keyof typeof units;

/** Parses a duration as a positive whole number of `unit`. A bare number counts in `bareUnit`. */
export function parseWholeUnits(text: string, unit: TimeUnit, bareUnit: TimeUnit = unit): number {
  const expected = `a number of ${units[bareUnit].name}, or a duration such as 30d`;
  const count = expectParsed(text, parseDuration(text, { bareUnit }), expected) / units[unit].ms;
  if (Number.isInteger(count) && count > 0) return count;
  throw invalidValue(text, `is not a positive whole number of ${units[unit].name}`, expected);
}

/** Parses a lifetime in days. `never` is -1, as in Harbor's API. */
export function parseLifetime(text: string): number {
  return /^(never|-1)$/i.test(text.trim()) ? -1 : parseWholeUnits(text, "d");
}
