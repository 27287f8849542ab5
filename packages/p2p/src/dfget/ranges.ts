// Arithmetic on byte ranges: what a download has, what it lacks, and how to divide the rest.

/** The bytes from `start` up to, but not including, `end`. */
export type Span = readonly [start: number, end: number];

/** Adds a span to a sorted list of disjoint spans, and merges those that touch. */
export function addSpan(spans: readonly Span[], [start, end]: Span): Span[] {
  const touching = spans.filter(([from, to]) => to >= start && from <= end);
  const merged: Span = [
    Math.min(start, touching[0]?.[0] ?? start),
    Math.max(end, touching.at(-1)?.[1] ?? end),
  ];
  return [...spans.filter(([, to]) => to < start), merged, ...spans.filter(([from]) => from > end)];
}

export function bytesIn(spans: readonly Span[]): number {
  return spans.reduce((sum, [start, end]) => sum + end - start, 0);
}

/** A smaller segment is not worth a request of its own. */
const segmentBytesMin = 4 * 1024 * 1024;

/**
 * Divides the parts of a file that `done` does not cover into segments, one for each request. If it
 * can, it makes no more than `connections`, because a signed URL may expire before a later request.
 */
export function planSegments(done: readonly Span[], bytes: number, connections: number): Span[] {
  const gaps = [...done, [bytes, bytes] as const]
    .map(([end], index): Span => [done[index - 1]?.[1] ?? 0, end])
    .filter(([start, end]) => start < end);
  const shares = Math.max(connections - gaps.length + 1, 1);
  const size = Math.max(Math.ceil(bytesIn(gaps) / shares), segmentBytesMin);
  const segments: Span[] = [];
  for (const [start, end] of gaps) {
    for (let at = start; at < end; at += size) segments.push([at, Math.min(at + size, end)]);
  }
  return segments;
}
