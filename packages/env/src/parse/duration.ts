// Parses durations such as `500ms`, `1h30m` and `30 days`.

import { err, ok, type Result } from "../result.ts";
import { separatorProblem } from "./separators.ts";

export interface DurationOptions {
  /** The unit of a number that has none. By default only 0 needs no unit. */
  readonly bareUnit?: "ms" | "s" | "m" | "h" | "d";
}

const units: readonly (readonly [spelling: RegExp, ms: number])[] = [
  [/^(ms|msecs?|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  [/^(m|mins?|minutes?)$/i, 60_000],
  [/^(h|hrs?|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, 86_400_000],
  [/^(w|weeks?)$/i, 604_800_000],
];

/** Returns the duration in milliseconds, rounded to a whole number. A day is 24 hours. */
export function parseDuration(text: string, options: DurationOptions = {}): Result<number, string> {
  let rest = text.trim();
  if (rest === "") return err("is empty");
  if (/^-\d/.test(rest)) return err("is negative");
  const ambiguity = separatorProblem(rest);
  if (ambiguity !== null) return err(ambiguity);
  if (/^\d+(\.\d+)?$/.test(rest)) {
    if (Number(rest) === 0) return ok(0);
    if (options.bareUnit === undefined) return err("has no unit");
    rest += options.bareUnit;
  }

  let totalMs = 0;
  const seen = new Set<number>();
  while (rest !== "") {
    const [term, digits, unit = ""] = /^(\d+(?:\.\d+)?|\.\d+)\s*([a-z]*)\s*/i.exec(rest) ?? [];
    if (term === undefined) return err("is not a duration");
    rest = rest.slice(term.length);
    if (unit === "") return err(rest === "" ? `has no unit after ${digits}` : "is not a duration");
    if (unit === "M") return err('has the ambiguous unit "M" (use m for minutes, or days)');
    if (/^(mo|months?|y|yrs?|years?)$/i.test(unit)) {
      return err("uses months or years, which vary in length (use days)");
    }
    const unitMs = units.find(([spelling]) => spelling.test(unit))?.[1];
    if (unitMs === undefined) return err(`has the unknown unit "${unit}"`);
    if (seen.has(unitMs)) return err(`repeats the unit "${unit}"`);
    seen.add(unitMs);
    totalMs += Number(digits) * unitMs;
  }
  const rounded = Math.round(totalMs);
  return Number.isSafeInteger(rounded) ? ok(rounded) : err("is too large");
}
