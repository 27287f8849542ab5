// Estimates how fast a disk fills, from one sample a day.

export const dayMs = 86_400_000;
/** Two weeks include the effect of a weekly cleanup. */
const windowMs = 14.5 * dayMs;
/** A burst can span two intervals, which must not be the majority. */
const intervalsMin = 4;

export type Sample = readonly [atMs: number, usedBytes: number];

/** Returns its argument if no sample is due. Samples from a clock that was ahead are dropped. */
export function addSample(samples: readonly Sample[], sample: Sample): readonly Sample[] {
  const [nowMs] = sample;
  const last = samples.at(-1);
  if (last !== undefined && Math.abs(nowMs - last[0]) < dayMs) return samples;
  return [...samples.filter(([atMs]) => atMs < nowMs && atMs > nowMs - windowMs), sample];
}

/**
 * Returns bytes per day, or 0 if the usage does not grow steadily. The median ignores a burst, and the
 * mean up to `now` accounts for cleanups.
 */
export function dailyGrowth(samples: readonly Sample[], now: Sample): number {
  const [first, ...later] = samples;
  if (first === undefined || later.length < intervalsMin) return 0;
  const rates = later.map((sample, index) => rateOf(samples[index] ?? first, sample));
  const median = rates.sort((a, b) => a - b)[(rates.length - 1) >> 1] ?? 0;
  return Math.max(0, Math.min(median, rateOf(first, now)));
}

function rateOf([fromMs, fromBytes]: Sample, [toMs, toBytes]: Sample): number {
  return ((toBytes - fromBytes) * dayMs) / Math.max(toMs - fromMs, dayMs);
}
