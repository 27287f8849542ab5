// Derives the store's CPU time for each type of request from loads that add one type at a time.

/** What a load cost for each of its transactions. */
export interface Sample {
  readonly cpuMs: number;
  /** By type. */
  readonly requests: ReadonlyMap<string, number>;
}

export interface Step {
  /** The types that no earlier step sent. They share one price, which is per request of the first. */
  readonly types: readonly [string, ...string[]];
  readonly sample: Sample;
}

/** Rarer requests are background work. */
const shownRequestsMin = 0.01;

/** Returns the requests of one transaction of `whole` and their CPU time, by unit. */
export function costsByRequest(steps: readonly Step[], whole: Sample): Record<string, number> {
  const prices = new Map<string, number>();
  const explainedMs = ({ requests }: Sample): number =>
    [...prices].reduce((sum, [type, ms]) => sum + ms * (requests.get(type) ?? 0), 0);
  const figures: Record<string, number> = {};
  for (const { types, sample } of steps) {
    const [first] = types;
    const count = sample.requests.get(first) ?? 0;
    if (count === 0) throw new Error(`the load for ${first} sent no such request`);
    const priceMs = (sample.cpuMs - explainedMs(sample)) / count;
    prices.set(first, priceMs);
    for (const type of types) figures[`${type}: requests`] = whole.requests.get(type) ?? 0;
    figures[`${types.join(" and ")}: CPU ms`] = priceMs * (whole.requests.get(first) ?? 0);
  }
  for (const [type, count] of whole.requests) {
    if (count >= shownRequestsMin) figures[`${type}: requests`] = count;
  }
  figures["sum of these: CPU ms"] = explainedMs(whole);
  figures["whole transaction: CPU ms"] = whole.cpuMs;
  return figures;
}
