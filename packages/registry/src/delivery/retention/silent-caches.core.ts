// A cache that is cut off from the registry goes on serving images, but cannot report those pulls. It
// looks like one that is idle or gone for good, so what was in use when it fell silent stays, for a
// limited time.

import type { Rule } from "../../base/index.ts";
import { cacheTimeStepMs, isSilent, type KnownCache } from "../../content/index.ts";

const dayMs = 24 * 3_600_000;
/** A cache counts as gone if its silence outlasts a rule's window by this time. */
const goneAfterMs = 30 * dayMs;
/** The default of `--offline-max-age`: how long after the registry's last answer a node serves an image. */
const offlineMs = 7 * dayMs;

/** A rule that counts artifacts has no window of its own, so it takes one day. */
function windowMsOf({ template, amount }: Rule): number {
  return template === "nDaysSinceLastPull" ? amount * dayMs : dayMs;
}

export interface SilentCache extends KnownCache {
  /** An artifact with a pull from this time on was in use when the cache last reported. */
  readonly inUseSinceMs: number;
}

/** Returns the caches that may have unreported pulls from the repository, and do not yet count as gone. */
export function silentCachesFor(
  rule: Rule,
  caches: readonly KnownCache[],
  { nowMs, clockMs = nowMs }: { readonly nowMs: number; readonly clockMs?: number },
): SilentCache[] {
  const windowMs = windowMsOf(rule);
  return caches.flatMap((cache) => {
    const { pulledMs, lastSeenMs } = cache;
    const isLong = isSilent(cache, clockMs);
    // Every cache is silent between two reports. A period must not run out in that time either.
    if (!isLong && rule.template !== "nDaysSinceLastPull") return [];
    // A node that is cut off can also serve an image that has been idle for longer than a short window.
    const inUseSinceMs = lastSeenMs - (isLong ? Math.max(windowMs, offlineMs) : windowMs);
    const isGone = nowMs - lastSeenMs > windowMs + goneAfterMs;
    return isGone || pulledMs + cacheTimeStepMs < inUseSinceMs ? [] : [{ ...cache, inUseSinceMs }];
  });
}

/** Returns true if the cache may hold the artifact, and it was in use when the cache fell silent. */
export function mayStillServe(
  cache: SilentCache,
  { createdMs, pulledMs }: { readonly createdMs: number; readonly pulledMs: number },
): boolean {
  const wasInUse = pulledMs > 0 && pulledMs >= cache.inUseSinceMs;
  return wasInUse && createdMs <= cache.pulledMs + cacheTimeStepMs;
}

export function explainSilence({ description, lastSeenMs }: KnownCache): string {
  const since = new Date(lastSeenMs).toISOString().slice(0, 19);
  return `${description} has reported no pull since ${since}Z`;
}
