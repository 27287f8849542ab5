// The points of a history: how a sample is added to them, and how they become the values of a chart.
//
// Each span is a ring in which a point has the slot `index % points`, and each point stores its index.
// Nothing is ever expired. A wrong clock therefore replaces only as many points as it runs for, and
// the others are shown again once it is corrected.

export const spans = {
  hour: { stepMs: 10_000, points: 360 },
  day: { stepMs: 300_000, points: 288 },
  month: { stepMs: 7_200_000, points: 372 },
} as const;
export type Span = keyof typeof spans;
export const spanNames = Object.keys(spans) as readonly Span[];
export const sampleMs = spans.hour.stepMs;

export type Unit = "per-second" | "bytes-per-second" | "bytes" | "seconds" | "count";

export interface SeriesName {
  readonly name: string;
  readonly unit: Unit;
}

/**
 * The value is `sum / weight`. The weight is in seconds for a counter, in readings for a gauge and in
 * events for a mean, so adding cells gives the true mean of a longer time.
 */
export type Cell = readonly [sum: number, weight: number];
/** By the name of the series. A series without a cell has a gap. */
export type Cells = Readonly<Record<string, Cell>>;

export interface Sample {
  /** The start of the step that was measured. */
  readonly timeMs: number;
  readonly cells: Cells;
}

/** `index` counts the span's steps since 1970. */
export interface Points {
  /** Returns no cells if the slot holds another point. */
  get(span: Span, index: number): Cells;
  set(span: Span, index: number, cells: Cells): void;
}

export interface HistoryView {
  readonly span: Span;
  readonly startMs: number;
  readonly stepMs: number;
  /** A null is a gap. */
  readonly series: readonly (SeriesName & { readonly values: (number | null)[] })[];
}

export const indexOf = (span: Span, timeMs: number): number =>
  Math.floor(timeMs / spans[span].stepMs);

export const slotOf = (span: Span, index: number): number => index % spans[span].points;

export function addCells(cells: Cells, added: Cells): Cells {
  const sums = { ...cells };
  for (const [name, [sum, weight]] of Object.entries(added)) {
    const [oldSum, oldWeight] = cells[name] ?? [0, 0];
    sums[name] = [oldSum + sum, oldWeight + weight];
  }
  return sums;
}

/**
 * Adds the sample to its point in each span. Several processes count the series in `sharedCounters` at
 * the same time: their amounts add up, but the seconds of a step count only once.
 */
export function addSample(
  points: Points,
  sample: Sample,
  sharedCounters: readonly string[] = [],
): void {
  const known = points.get("hour", indexOf("hour", sample.timeMs));
  const added = { ...sample.cells };
  for (const name of sharedCounters) {
    const cell = added[name];
    if (cell) added[name] = [cell[0], Math.max(cell[1] - (known[name]?.[1] ?? 0), 0)];
  }
  for (const span of spanNames) {
    const index = indexOf(span, sample.timeMs);
    points.set(span, index, addCells(points.get(span, index), added));
  }
}

/** Returns the span that ends with the last sample before `endMs`. */
export function viewOf(
  points: Pick<Points, "get">,
  series: readonly SeriesName[],
  { span, endMs }: { readonly span: Span; readonly endMs: number },
): HistoryView {
  const { stepMs, points: length } = spans[span];
  const first = indexOf(span, endMs - sampleMs) - length + 1;
  const rows = Array.from({ length }, (_, at) => points.get(span, first + at));
  return {
    span,
    startMs: first * stepMs,
    stepMs,
    series: series.map(({ name, unit }) => ({
      name,
      unit,
      values: rows.map((cells) => valueIn(cells[name])),
    })),
  };
}

/** The view of a part that records no series. */
export function emptyView(span: Span, endMs: number): HistoryView {
  return viewOf({ get: () => ({}) }, [], { span, endMs });
}

/** More digits would only make the response longer. */
const digits = 6;

function valueIn([sum, weight]: Cell = [0, 0]): number | null {
  const value = sum / weight;
  return Number.isFinite(value) ? Number(value.toPrecision(digits)) : null;
}
