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
/** Bounds the part that one slow connection is left to finish alone. */
const segmentBytesMax = 256 * 1024 * 1024;
/** Bounds the list for a source that reports an absurd size. */
const segmentsMax = 4096;

/** Divides the parts of a file that `done` does not cover into segments, one for each request. */
export function planSegments(done: readonly Span[], bytes: number, connections: number): Span[] {
  const missing = bytes - bytesIn(done);
  const share = Math.min(Math.ceil(missing / connections), segmentBytesMax);
  const size =
    connections === 1 ? missing : Math.max(share, segmentBytesMin, Math.ceil(bytes / segmentsMax));
  const segments: Span[] = [];
  let start = 0;
  for (const [gapEnd, next] of [...done, [bytes, bytes] as const]) {
    for (; start < gapEnd; start += size) segments.push([start, Math.min(start + size, gapEnd)]);
    start = next;
  }
  return segments;
}
