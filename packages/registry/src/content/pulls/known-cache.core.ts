// What the registry knows of a cache that reports the pulls it serves.

export interface KnownCache {
  readonly description: string;
  /** Its last known pull from the repository. */
  readonly pulledMs: number;
  /** Its last known pull from any repository. */
  readonly lastSeenMs: number;
}

/** The stored times of a cache may be earlier than the true ones by this much. */
export const cacheTimeStepMs = 60_000;

/** A cache in constant use reports every five minutes. */
const silentAfterMs = 15 * 60_000;

export function isSilent({ lastSeenMs }: Pick<KnownCache, "lastSeenMs">, nowMs: number): boolean {
  return nowMs - lastSeenMs > silentAfterMs;
}
