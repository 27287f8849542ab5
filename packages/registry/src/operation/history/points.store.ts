// The history that several registries share. A point's key is its slot in the ring, so the table has a
// fixed size and needs no cleanup.

import {
  addSample,
  type Cells,
  indexOf,
  type Points,
  type Sample,
  type Span,
  slotOf,
  spanNames,
  spans,
} from "@sampan/env/history";
import type { Reader, Transaction } from "@sampan/kv/txn";
import { fields, json, oneOf, table, u32 } from "../../base/index.ts";

export type SharedPart = "registry" | "store";

interface StoredPoint {
  readonly index: number;
  readonly cells: Cells;
}

export const historyPoints = table({
  prefix: ["history", 1],
  key: fields({
    part: oneOf<SharedPart>({ registry: 1, store: 2 }),
    span: oneOf<Span>({ hour: 1, day: 2, month: 3 }),
    slot: u32,
  }),
  value: json<StoredPoint>(),
  name: () => "a point of the history",
  // It is a gap until the next sample for its slot replaces it.
  ifDamaged: "absent",
  repair: "delete",
});

/** Adds the samples to those of the other registries. It is not idempotent. */
export async function addSamples(
  transaction: Transaction,
  part: SharedPart,
  samples: readonly Sample[],
  counters: readonly string[],
): Promise<void> {
  const idOf = (span: Span, index: number) => ({ part, span, slot: slotOf(span, index) });
  const nameOf = (span: Span, index: number) => `${span} ${slotOf(span, index)}`;
  const touched = new Map(
    samples.flatMap(({ timeMs }) =>
      spanNames.map((span) => {
        const index = indexOf(span, timeMs);
        return [nameOf(span, index), idOf(span, index)] as const;
      }),
    ),
  );
  const stored = await historyPoints.getMany(transaction, [...touched.values()]);
  const known = new Map([...touched.keys()].map((name, at) => [name, stored[at]]));
  const points: Points = {
    get: (span, index) => cellsOf(known.get(nameOf(span, index)), index),
    set: (span, index, cells) => void known.set(nameOf(span, index), { index, cells }),
  };
  for (const sample of samples) addSample(points, sample, counters);
  for (const [name, id] of touched) {
    const point = known.get(name);
    if (point) historyPoints.put(transaction, id, point);
  }
}

export async function readPoints(
  reader: Reader,
  part: SharedPart,
  span: Span,
): Promise<Pick<Points, "get">> {
  const range = historyPoints.range({ part, span });
  const rows = await historyPoints.scan(reader, range, { limit: spans[span].points });
  const byIndex = new Map(rows.map(({ value }) => [value.index, value]));
  return { get: (_, index) => cellsOf(byIndex.get(index), index) };
}

/** Returns true if a registry has saved a sample of that time or a later one. */
export async function hasPointSince(reader: Reader, sinceMs: number): Promise<boolean> {
  const range = historyPoints.range({ part: "registry", span: "hour" });
  const rows = await historyPoints.scan(reader, range, { limit: spans.hour.points });
  return rows.some(({ value }) => value.index >= indexOf("hour", sinceMs));
}

function cellsOf(point: StoredPoint | null | undefined, index: number): Cells {
  const cells = Object.entries((point?.index === index && point.cells) || {});
  return Object.fromEntries(cells.filter(([, cell]) => Array.isArray(cell)));
}
