// How a cache names itself in its manifest requests, and says when it last heard from the caches that
// it has lost. Those may be cut off and still serve images, which the registry could not otherwise tell.

/** The value is the ID, then the age of each lost cache in seconds, separated by spaces. */
export const cacheHeader = "sampan-cache";

export interface CacheIdentity {
  /** 32 hex digits, the same after a restart. */
  readonly id: string;
  /** The wall-clock time of each lost cache's last pull. */
  readonly lostMs: readonly number[];
}

const dayMs = 24 * 3_600_000;
export const silencesMax = 200;
const headerPattern = new RegExp(`^[0-9a-f]{32}( \\d{1,10}){0,${silencesMax}}$`);

/**
 * Returns the last and the first time of each day, newest first, for at least 100 days. A retention
 * window is a day or more, so caches that fell silent at those two times stand for all in between.
 */
export function summarizeSilences(timesMs: readonly number[]): number[] {
  const sorted = [...new Set(timesMs)].sort((a, b) => b - a);
  const days = sorted.map((ms) => Math.floor(ms / dayMs));
  return sorted
    .filter((_, at) => days[at] !== days[at - 1] || days[at] !== days[at + 1])
    .slice(0, silencesMax);
}

export function formatCacheIdentity({ id, lostMs }: CacheIdentity, nowMs: number): string {
  const ages = summarizeSilences(lostMs).map((ms) => Math.max(Math.floor((nowMs - ms) / 1000), 0));
  return [id, ...ages].join(" ");
}

export function parseCacheIdentity(text: string | null, nowMs: number): CacheIdentity | null {
  if (text === null || !headerPattern.test(text)) return null;
  const [id = "", ...ages] = text.split(" ");
  return { id, lostMs: ages.map((age) => Math.max(nowMs - Number(age) * 1000, 0)) };
}
