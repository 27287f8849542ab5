// The scheduling settings, under the names of PD's `[schedule]` section.

import { err, ok, type Result } from "@sampan/env";
import { parseDuration } from "@sampan/env/parse";

const kinds = {
  "hot-region-schedule-limit": "count",
  "leader-schedule-limit": "count",
  "merge-schedule-limit": "count",
  "region-schedule-limit": "count",
  "replica-schedule-limit": "count",
  "max-snapshot-count": "count",
  "max-merge-region-size": "count",
  "max-merge-region-keys": "count",
  "split-merge-interval": "duration",
  "max-store-down-time": "duration",
  "high-space-ratio": "ratio",
  "low-space-ratio": "ratio",
} as const;

export type SettingName = keyof typeof kinds;

/** Durations are in milliseconds, and `max-merge-region-size` is in MiB. */
export type SettingValues = Readonly<Record<SettingName, number>>;

export const settingNames = Object.keys(kinds) as readonly SettingName[];

/** The defaults of the settings that have no flag. */
export const fixedDefaults = {
  "hot-region-schedule-limit": 4,
  "leader-schedule-limit": 4,
  "merge-schedule-limit": 16,
  "region-schedule-limit": 2048,
  "replica-schedule-limit": 64,
  "max-snapshot-count": 8,
  "high-space-ratio": 0.7,
  "low-space-ratio": 0.8,
} as const;

/** A store that only misses a few heartbeats must not lose its replicas. */
const storeDownMsMin = 10_000;

/**
 * Reads the body of a request. A name may start with `schedule.`. A null value changes nothing:
 * TiDB sends it to restore a setting that it could not read.
 */
export function parseSettings(body: unknown): Result<Partial<SettingValues>, string> {
  if (typeof body !== "object" || body === null || Array.isArray(body)) {
    return err('the body must be JSON such as {"leader-schedule-limit":4}');
  }
  const values: Partial<Record<SettingName, number>> = {};
  for (const [key, json] of Object.entries(body)) {
    const name = settingNames.find((each) => key === each || key === `schedule.${each}`);
    if (name === undefined) return err(unknownSetting(key));
    if (json === null) continue;
    const value = parseValue(name, json);
    if (!value.ok) return err(`${name} must be ${value.error}`);
    values[name] = value.value;
  }
  return ok(values);
}

function unknownSetting(key: string): string {
  if (/^(replication\.)?(max-replicas|location-labels)$/.test(key)) {
    return `cannot set ${key} here: change the placement rule pd/default, or PD's --replicas`;
  }
  return `config item ${key} not found; the settings are ${settingNames.join(", ")}`;
}

/** The error says what was expected. */
function parseValue(name: SettingName, json: unknown): Result<number, string> {
  if (kinds[name] === "duration") {
    const ms = parseDuration(typeof json === "object" ? "" : `${json}`);
    if (!ms.ok || !Number.isSafeInteger(ms.value)) return err('a duration such as "30m"');
    const isTooShort = name === "max-store-down-time" && ms.value < storeDownMsMin;
    return isTooShort ? err(`at least ${formatDuration(storeDownMsMin)}`) : ms;
  }
  const isNumeric = typeof json === "number" || (typeof json === "string" && json.trim() !== "");
  const value = isNumeric ? Number(json) : Number.NaN;
  if (kinds[name] === "ratio") return value > 0 && value <= 1 ? ok(value) : err("above 0, up to 1");
  return Number.isSafeInteger(value) && value >= 0 ? ok(value) : err("a whole number, 0 or more");
}

export function settingsToJson(values: Partial<SettingValues>): Record<string, number | string> {
  const entries = settingNames.flatMap((name) => {
    const value = values[name];
    if (value === undefined) return [];
    return [[name, kinds[name] === "duration" ? formatDuration(value) : value] as const];
  });
  return Object.fromEntries(entries);
}

/** Formats a duration as Go does, such as `1h0m0s`. */
export function formatDuration(ms: number): string {
  const hours = Math.floor(ms / 3_600_000);
  const minutes = Math.floor(ms / 60_000) % 60;
  const seconds = `${(ms % 60_000) / 1_000}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}
