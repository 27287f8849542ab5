// The expiry of allowlists and their entries, and the day that people choose for it.

import {
  type AllowlistEntry,
  type ApiCveAllowlist,
  allowlistEntriesOf,
} from "@sampan/registry/schema";

/** Returns the local day as `YYYY-MM-DD`, or "" if there is no expiry. */
export function dayOf(seconds: number | null | undefined): string {
  if (!seconds) return "";
  const time = new Date(seconds * 1000);
  const parts = [time.getFullYear(), time.getMonth() + 1, time.getDate()];
  return parts.map((part) => String(part).padStart(2, "0")).join("-");
}

/** Returns the last second of the local day, or null for an empty text. */
export function endOfDay(day: string): number | null {
  return day === "" ? null : new Date(`${day}T23:59:59`).getTime() / 1000;
}

export function hasExpired(seconds: number | null): boolean {
  return seconds !== null && seconds * 1000 <= Date.now();
}

/** Each entry ends no later than its list, so a copy of it exempts no longer than the original. */
export function entriesInForce(list: ApiCveAllowlist): AllowlistEntry[] {
  return allowlistEntriesOf(list).flatMap((entry) => {
    const ends = [entry.expiresS, list.expires_at].filter((end) => typeof end === "number");
    const expiresS = ends.length === 0 ? null : Math.min(...ends);
    return hasExpired(expiresS) ? [] : { ...entry, expiresS };
  });
}
