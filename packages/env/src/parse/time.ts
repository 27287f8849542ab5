// The parser for every time that a person gives: a date in any form that Sampan prints, a timestamp of
// the KV cluster, or a distance from now. The portal uses it too, so it imports nothing from Node.

import { err, ok, type Result } from "../result.ts";
import { type DurationOptions, parseDuration } from "./duration.ts";
import { looksLikeDate, parsePrintedDate } from "./printed-date.ts";

export interface ParsedTime {
  /** Milliseconds since the epoch. */
  readonly ms: number;
  /** True if the text has a time of day but no zone, and was therefore read as UTC. */
  readonly lacksZone?: boolean;
  /** Is set if the text is a timestamp of the KV cluster, which is more exact than `ms`. */
  readonly tso?: bigint;
}

export interface RelativeTimeOptions extends DurationOptions {
  readonly nowMs: number;
  /** Where a duration without "ago" or "in" points. The default is the past. */
  readonly direction?: "past" | "future";
}

/** A TSO is the Unix time in milliseconds, followed by this many bits of a counter. */
export const tsoLogicalBits = 18n;

const textCharsMax = 200;
/** The years 1 to 9999, which RFC 3339 can express. */
const earliestMs = -62_135_596_800_000;
const latestMs = 253_402_300_799_000;

/** Without `relative`, as for a file that is read again later, `2h ago` is an error. */
export function parseTime(
  text: string,
  relative?: RelativeTimeOptions,
): Result<ParsedTime, string> {
  if (text.length > textCharsMax) return err("is too long");
  // A time that is copied from a sentence or a log often brings punctuation with it.
  const bare = text
    .trim()
    .replace(/[.,;。，]$/, "")
    .replace(/^["'[(](.*)["'\])]$/, "$1");
  if (/^\d{18,19}$/.test(bare)) {
    const tso = BigInt(bare);
    return ok({ ms: Number(tso >> tsoLogicalBits), tso });
  }
  if (/^@\d{13}$/.test(bare)) return ok({ ms: Number(bare.slice(1)) });
  if (/^\d{10,}$/.test(bare)) return err("is not a TSO (write Unix seconds as @SECONDS)");
  if (relative === undefined || looksLikeDate(bare)) return parseAbsolute(bare);
  const distance = parseDistanceMs(bare, relative);
  if (!distance.ok) return distance;
  return ok({ ms: Math.min(latestMs, Math.max(earliestMs, relative.nowMs + distance.value)) });
}

function parseAbsolute(text: string): Result<ParsedTime, string> {
  // Findings and notices say "2026-01-31 at 08:00 UTC".
  const date = text.replace(/^(\d{4}[-/.]\d\d?[-/.]\d\d?)(?:T|\s+at\s+)(?=\d)/i, "$1 ");
  const parsed = parsePrintedDate(date);
  if (!parsed.ok) return parsed;
  // Every form can end with an offset, which moves the time only if it had no zone yet.
  const moved = parsePrintedDate(`${date} +01:00`);
  const hasTimeOfDay = /\d[:T]\d\d/i.test(date);
  return ok({
    ms: parsed.value,
    lacksZone: hasTimeOfDay && moved.ok && moved.value !== parsed.value,
  });
}

/** The result is negative for a time in the past. */
function parseDistanceMs(text: string, options: RelativeTimeOptions): Result<number, string> {
  if (/^(?:now|现在)$/i.test(text)) return ok(0);
  const past = /^(.+?)(?:\s+ago|\s*前)$/i.exec(text)?.[1];
  const future = (/^in\s+(.+)$/i.exec(text) ?? /^(.+?)\s*后$/.exec(text))?.[1];
  const phrase = past ?? future;
  const duration = parseDuration(phrase === undefined ? text : inDays(phrase), options);
  if (!duration.ok) return duration;
  const isPast = phrase === undefined ? options.direction !== "future" : past !== undefined;
  return ok(isPast ? -duration.value : duration.value);
}

/** In "2 months ago", a month has 30 days and a year 365, which is how the portal counts them. */
function inDays(phrase: string): string {
  const [, count, months] = /^(\d+)\s*(?:(months?|个月)|years?|年)$/i.exec(phrase) ?? [];
  return count === undefined ? phrase : `${Number(count) * (months === undefined ? 365 : 30)}d`;
}
