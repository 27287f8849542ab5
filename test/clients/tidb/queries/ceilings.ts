// The reasons for which a random query passes without giving the same rows, and how often each may
// apply. Without a ceiling, a fault of the store could hide among the excused queries.

/** How many of `referenceCount` queries each excuse is expected to apply to. */
const expectedCounts = {
  "both fail": 3_616,
  // The answers differ, but so do those of TiDB's own evaluators.
  "as TiDB on unistore": 341,
  "as TiDB row by row": 181,
  "as TiDB in the default sql_mode": 18,
  "TiDB's evaluators differ on an operand": 15,
  // The answers differ for a reason that no store can remove.
  "TiDB fails by its own fault": 9,
  "a DATE has a clock without chunks": 5,
  // The counts above were measured with seed 1 on release 0.3.0. These are estimates.
  "TiDB meets another error first": 20,
  "TiDB's MAX cannot round a decimal": 9,
  "a request has no constant -0": 1,
  "top N sorted in two sql_modes": 1,
} as const;
const referenceCount = 100_000;

export type Excuse = keyof typeof expectedCounts;

/** Another seed or range has other queries, so a count may be this many standard deviations higher. */
const deviationsMax = 4;

/** Returns a line for each excuse that applied to too many of the queries. */
export function exceededCeilings(counts: ReadonlyMap<string, number>, queries: number): string[] {
  return Object.entries(expectedCounts).flatMap(([excuse, expectedCount]) => {
    const expected = (expectedCount * queries) / referenceCount;
    const ceiling = Math.ceil(expected + deviationsMax * Math.sqrt(expected));
    const count = counts.get(excuse) ?? 0;
    return count > ceiling ? `"${excuse}" excuses ${count} queries; the ceiling is ${ceiling}` : [];
  });
}
