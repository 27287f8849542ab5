// Parses cron expressions, which are evaluated in UTC. This is the only file that uses the library.

import { err, errorMessage, ok, type Result } from "@sampan/env";
import { Cron } from "croner";

export interface CronExpression {
  /** The expression in Harbor's form: six fields, of which the first (seconds) is 0. */
  readonly text: string;
  /** Returns the first match after `afterMs` in milliseconds since the epoch, or null if there is none. */
  next(afterMs: number): number | null;
}

const charactersMax = 255;

/** The highest value of each field. */
const fieldMaxima = [59, 59, 23, 31, 12, 6];

const shorthands = new Map([
  ["@hourly", "0 * * * *"],
  ["@daily", "0 0 * * *"],
  ["@midnight", "0 0 * * *"],
  ["@weekly", "0 0 * * 0"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 1 *"],
  ["@annually", "0 0 1 1 *"],
]);

/** Accepts crontab's five fields, Harbor's six with seconds first, and shorthands such as `@daily`. */
export function parseCron(input: string): Result<CronExpression, string> {
  const [, zone = "UTC", trimmed = ""] =
    /^(?:(?:CRON_)?TZ=(\S*)\s*)?(.*)$/is.exec(input.trim()) ?? [];
  if (!/^(?:Etc\/)?(?:UTC|GMT)$/i.test(zone)) {
    return err("schedules run in UTC: remove the time zone, and convert the hours to UTC");
  }
  const given = (shorthands.get(trimmed.toLowerCase()) ?? trimmed).split(/\s+/);
  const fields = given.length === 5 ? ["0", ...given] : given;
  if (fields.length !== 6) {
    return err(
      "a cron expression must have five fields (minute hour day month weekday), six fields with " +
        `seconds first, or be one of ${[...shorthands.keys()].join(", ")}`,
    );
  }
  if (fields[0] !== "0") return err("the seconds field of a six-field cron expression must be 0");
  const text = fields.join(" ");
  if (text.length > charactersMax) {
    return err(`a cron expression must have at most ${charactersMax} characters`);
  }
  try {
    const cron = new Cron(fields.map(standardField).join(" "), { timezone: "UTC", mode: "6-part" });
    const next = (afterMs: number) => cron.nextRun(new Date(afterMs))?.getTime() ?? null;
    return ok({ text, next });
  } catch (error) {
    return err(`invalid cron expression: ${errorMessage(error)}`);
  }
}

/**
 * Rewrites what Harbor's parser accepts and the library does not: `N/STEP`, a step that exceeds the
 * field's range, `?` with a step, and empty list items.
 */
function standardField(field: string, index: number): string {
  const max = fieldMaxima[index] ?? 0;
  const items = field.replaceAll("?", "*").split(",").filter(Boolean);
  const standard = items.map((item) => {
    const [, start, end, step] = /^(\*|\w+)(-\w+)?\/(\d+)$/.exec(item) ?? [];
    if (start === undefined) return item;
    const isFromOne = index === 3 || index === 4;
    if (Number(step) > max) return start === "*" ? String(Number(isFromOne)) : start;
    return start === "*" || end !== undefined ? item : `${start}-${max}/${step}`;
  });
  return standard.join(",") || field;
}
