// How far a counter moves when the store may have lost some of its numbers.

/** The last number that each counter has given out, by the counter's name. */
export type Numbers = Readonly<Record<string, number>>;

/** A group's member ID is its own ID plus this, and must still fit in 31 bits. */
const objectIdMax = 1_000_000_000;
const int32Max = 2 ** 31 - 1;
const uint32Max = 2 ** 32 - 1;
const marginMin = 1_000;

/** These count work, which comes much faster than new users or policies. */
export const fastCounters: ReadonlySet<string> = new Set([
  "events",
  "executions",
  "tasks",
  "replication-execution-id",
  "webhook-delivery-id",
]);

/**
 * Returns how many numbers a counter may have given out beyond its mark. The margin shrinks near the
 * end of a range, so that skipping does not push IDs beyond what clients parse.
 */
function marginOf(name: string, last: number): number {
  const isFast = fastCounters.has(name);
  const limit = [isFast ? int32Max : objectIdMax, uint32Max].find((each) => each > last);
  const share = Math.floor(((limit ?? Number.MAX_SAFE_INTEGER) - last) / 1_000);
  return Math.max(marginMin, Math.min(isFast ? 500_000 : 50_000, share));
}

export function highestOf(all: readonly Numbers[]): Numbers {
  const highest: Record<string, number> = {};
  for (const [name, last] of all.flatMap((numbers) => Object.entries(numbers))) {
    highest[name] = Math.max(last, highest[name] ?? 0);
  }
  return highest;
}

/** Returns true if a counter has used a tenth of its margin. */
export function needsMark(stored: Numbers, marks: Numbers): boolean {
  return Object.entries(stored).some(
    ([name, last]) => last - (marks[name] ?? 0) > marginOf(name, last) / 10,
  );
}

/**
 * Moves each counter by one to two margins. The random `fraction` separates two restores of one backup
 * into different blob stores, which cannot see each other's marks.
 */
export function skip(known: Numbers, fraction: number): Numbers {
  return Object.fromEntries(
    Object.entries(known).map(([name, last]) => [
      name,
      last + Math.floor(marginOf(name, last) * (1 + fraction)),
    ]),
  );
}
