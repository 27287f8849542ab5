// Values as people type them, each with one canonical spelling.

import { err, ok, type Result } from "@sampan/env";
import { parseBoolean, parseDuration, parseSize, parseTime } from "@sampan/env/parse";
import { parseCron } from "@sampan/registry/checks";
import { about, type Field, scalar, suggest } from "./field.ts";

const string = { type: "string" } as const;
const sizeBytesMax = 2 ** 50;
const hourMs = 3_600_000;

const invalid = (text: string, cause: string) =>
  err(`${JSON.stringify(text.slice(0, 80))} ${cause}`);

export function text(maxLength: number, parse: (text: string) => Result<string, string> = ok) {
  return scalar({ ...string, maxLength }, (given) =>
    given.length > maxLength ? err(`must have at most ${maxLength} characters`) : parse(given),
  );
}

export const trimmed = (maxLength: number) => text(maxLength, (given) => ok(given.trim()));

export function name(bytesMax = 255, problemOf?: (name: string) => string | null): Field<string> {
  return text(bytesMax, (given) => {
    if (/^\s*$|\p{Cc}/u.test(given)) return err("must not be empty or have control characters");
    if (Buffer.byteLength(given) > bytesMax) return err(`must have at most ${bytesMax} bytes`);
    const problem = problemOf?.(given) ?? null;
    return problem === null ? ok(given) : err(problem);
  });
}

const boolean = scalar({ type: "boolean" }, (given) => {
  const parsed = parseBoolean(given);
  return parsed.ok ? parsed : invalid(given, "is not true or false");
});

export const flag = (description: string, fallback = false) =>
  about(description, boolean, fallback);

export function integer(minimum: number, maximum: number): Field<number> {
  return scalar({ type: "integer", minimum, maximum }, (given) =>
    /^[-+]?\d+$/.test(given) && Number(given) >= minimum && Number(given) <= maximum
      ? ok(Number(given))
      : invalid(given, `is not a whole number from ${minimum} to ${maximum}`),
  );
}

/** Ignores case, and the separators between words. */
export function choice<const T extends string>(choices: readonly T[]): Field<T> {
  const plain = (word: string) => word.toLowerCase().replace(/[-_ ]/g, "");
  const byWord = new Map(choices.map((each) => [plain(each), each]));
  return scalar({ enum: choices }, (given) => {
    const found = byWord.get(plain(given));
    return found === undefined
      ? invalid(given, `is unknown; ${suggest(given, choices)}`)
      : ok(found);
  });
}

/** Also accepts one word, such as `never`. */
export function orWord<T, const Word extends string>(word: Word, inner: Field<T>): Field<T | Word> {
  return {
    schema: { anyOf: [{ const: word }, inner.schema] },
    parse: (value, ...rest) =>
      typeof value === "string" && value.toLowerCase() === word
        ? word
        : inner.parse(value, ...rest),
  };
}

/** Uses the largest unit that loses nothing. The API has -1 or 0 for no limit. */
export function sizeText(bytes: number): string {
  if (bytes <= 0) return "unlimited";
  const units = ["TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB", "kB"];
  const unit = units.find((each) => bytes % bytesOf(`1${each}`) === 0) ?? "B";
  return `${bytes / bytesOf(`1${unit}`)}${unit}`;
}

/** Takes a canonical size or rate. Returns -1 for `unlimited`. */
export function bytesOf(canonical: string): number {
  const parsed = parseSize(canonical.replace(/\/s$/, ""));
  return parsed.ok ? parsed.value : -1;
}

function parseLimit(given: string): Result<number, string> {
  if (/^(unlimited|-1)$/i.test(given)) return ok(-1);
  const bytes = parseSize(given);
  if (bytes.ok && bytes.value > 0 && bytes.value <= sizeBytesMax) return bytes;
  const cause = bytes.ok ? "is not from 1B to 1024TiB" : bytes.error;
  return invalid(given, `${cause}; expected a size such as 10GiB, or unlimited`);
}

export const size = scalar(string, (given) => {
  const bytes = parseLimit(given);
  return bytes.ok ? ok(sizeText(bytes.value)) : bytes;
});

export const rateText = (kib: number) => (kib > 0 ? `${sizeText(kib * 1024)}/s` : "unlimited");

/** The server counts whole KiB per second. */
export const rate = scalar(string, (given) => {
  const bytes = parseLimit(given.replace(/\/s$/, ""));
  return bytes.ok ? ok(rateText(Math.ceil(bytes.value / 1024))) : bytes;
});

function duration(unit: "days" | "hours", hoursMax: number): Field<string> {
  return scalar(string, (given) => {
    const ms = parseDuration(given);
    if (!ms.ok) return invalid(given, `${ms.error}; expected a duration such as 30d`);
    const count = ms.value / hourMs;
    if (count > hoursMax) return invalid(given, `is longer than ${hoursMax / 24} days`);
    if (count % 24 === 0) return ok(`${count / 24}d`);
    if (unit === "hours" && Number.isInteger(count)) return ok(`${count}h`);
    return invalid(given, `is not a whole number of ${unit}`);
  });
}

export const days = duration("days", 24 * 20_190_904);
export const hours = duration("hours", 240_000);

export const daysOf = (canonical: string) => Number.parseInt(canonical, 10);
export const hoursOf = (canonical: string) =>
  Number.parseInt(canonical, 10) * (canonical.endsWith("d") ? 24 : 1);

const lastDateS = 253_402_300_799;

export function dateText(seconds: number): string {
  const iso = new Date(Math.max(0, Math.min(seconds, lastDateS)) * 1000).toISOString();
  return iso.replace(/\.\d+Z$/, "Z").replace("T00:00:00Z", "");
}

export const date = scalar(string, (given) => {
  const time = parseTime(given);
  return time.ok
    ? ok(dateText(time.value.ms / 1000))
    : invalid(given, `${time.error}; expected a date such as 2027-01-31`);
});

/** The canonical form has five fields. */
export const cron = about(
  "hourly, daily, weekly, monthly or a cron expression in UTC",
  scalar(string, (given) => {
    const parsed = parseCron(/^[a-z]+$/i.test(given) ? `@${given}` : given);
    if (!parsed.ok) return parsed;
    return parsed.value.next(0) === null
      ? invalid(given, "never occurs")
      : ok(parsed.value.text.slice(2));
  }),
);

/** The API's form starts with the seconds, and is empty if there is no schedule. */
export const apiCron = (canonical: string | undefined) =>
  canonical === undefined ? "" : `0 ${canonical}`;
