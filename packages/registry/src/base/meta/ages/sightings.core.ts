// A sighting says when a distrusted time was first read. The time cannot have been written later, so its
// age counts from then. Its record stays as it is, because the reader's clock may be the wrong one.

/** The stored times in [startMs, endMs] were read by `atMs`. */
export interface Sighting {
  readonly startMs: number;
  readonly endMs: number;
  readonly atMs: number;
}

/** Beyond this, neighbours are merged, which can only make a time younger. */
export const sightingsMax = 128;

export function covers({ startMs, endMs }: Sighting, storedMs: number): boolean {
  return startMs <= storedMs && storedMs <= endMs;
}

/** Returns at most `sightingsMax` sightings that cover all the given ones and do not overlap. */
export function compact(sightings: readonly Sighting[]): Sighting[] {
  const sorted = sightings.toSorted((a, b) => a.startMs - b.startMs);
  for (let spanMs = 1; ; spanMs *= 2) {
    const merged: Sighting[] = [];
    for (const next of sorted) {
      const last = merged.at(-1);
      if (
        last === undefined ||
        (next.startMs > last.endMs && next.endMs - last.startMs >= spanMs)
      ) {
        merged.push(next);
        continue;
      }
      const [endMs, atMs] = [Math.max(last.endMs, next.endMs), Math.max(last.atMs, next.atMs)];
      merged[merged.length - 1] = { startMs: last.startMs, endMs, atMs };
    }
    if (merged.length <= sightingsMax) return merged;
  }
}
