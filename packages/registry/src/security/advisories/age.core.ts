// Decides how old the advisories' data is. A successful update proves nothing, because a copy of the
// feed that is no longer refreshed can still be read.

import type { FeedPosition } from "@sampan/scanner/feed";

const dayMs = 86_400_000;
export const defaultMaxAgeMs = 30 * dayMs;
/** An ecosystem with fewer advisories may go without a change for any length of time. */
const largeAdvisoriesMin = 1_000;
/** If a large ecosystem has not changed for this long, its new files are copies of old ones. */
const largeQuietMsMax = 365 * dayMs;

export interface LastRead {
  readonly atMs: number;
  /** See `FeedUpdate`. */
  readonly exportedMs: number;
}

interface Loaded {
  readonly position: FeedPosition | null;
  readonly advisories: number;
  readonly lastRead?: LastRead | undefined;
}

/** Returns the time up to which each loaded ecosystem is known to be complete. */
export function dataTimesOf(all: ReadonlyMap<string, Loaded>): Map<string, number> {
  const positions = [...all.values()].flatMap(({ position }) => position ?? []);
  const times = new Map<string, number>();
  for (const [ecosystem, { position, advisories, lastRead }] of all) {
    if (position === null) continue;
    const { atMs, exportedMs } = lastRead ?? { atMs: position.fullLoadMs, exportedMs: 0 };
    const evidence = [position.newestMs];
    const isSmall = advisories < largeAdvisoriesMin;
    if (isSmall || exportedMs - position.newestMs < largeQuietMsMax) evidence.push(exportedMs);
    if (isSmall) {
      // A change in another ecosystem shows that the feed was live when this one was read.
      const ofFeed = positions.filter(({ source }) => source === position.source);
      evidence.push(...ofFeed.map(({ newestMs }) => Math.min(newestMs, atMs)));
    }
    times.set(ecosystem, Math.max(...evidence));
  }
  return times;
}

/** The date of the data of each stale ecosystem, as `2024-01-31`. */
export type StaleDates = Readonly<Record<string, string>>;

export interface AgeLimit {
  readonly nowMs: number;
  readonly maxAgeMs: number;
  /** Only these ecosystems may become stale. The others may be about to get an update. */
  readonly settled: readonly string[];
}

/** Releases up to 0.4.0 had no age limit, so for what they loaded it counts from the upgrade. */
export interface Grace {
  readonly sinceMs: number;
  readonly ecosystems: readonly string[];
}

export function listLoadedWithoutLimit(
  all: ReadonlyMap<string, Loaded>,
  stale: StaleDates,
): string[] {
  return [...all]
    .filter(
      ([name, { position, lastRead }]) =>
        position !== null && lastRead === undefined && !(name in stale),
    )
    .map(([name]) => name);
}

/** Returns 0 if the ecosystem has no grace left. A start that a wrong clock recorded gives none. */
export function graceLeftMs(
  grace: Grace | null,
  ecosystem: string,
  { nowMs, maxAgeMs }: Omit<AgeLimit, "settled">,
): number {
  if (!grace?.ecosystems.includes(ecosystem) || grace.sinceMs > nowMs + dayMs) return 0;
  return Math.max(0, grace.sinceMs + maxAgeMs - nowMs);
}

/** Returns null if nothing changes. */
export function nextStaleDates(
  all: ReadonlyMap<string, Loaded>,
  before: StaleDates,
  { nowMs, maxAgeMs, settled }: AgeLimit,
  grace: Grace | null,
): StaleDates | null {
  const due = settled.filter((name) => graceLeftMs(grace, name, { nowMs, maxAgeMs }) === 0);
  const stale = [...dataTimesOf(all)]
    .filter(([name, ms]) => nowMs - ms > maxAgeMs && (name in before || due.includes(name)))
    .map(([name, ms]) => [name, new Date(ms).toISOString().slice(0, 10)] as const);
  const isSame =
    stale.length === Object.keys(before).length &&
    stale.every(([name, date]) => before[name] === date);
  return isSame ? null : Object.fromEntries(stale);
}

export function explainStale(ecosystem: string, date: string): string {
  return `the ${ecosystem} advisories are out of date: their data is from ${date}`;
}
