// Measures a key range in any engine.

import type { Engine, EngineBounds, Family, MeasuredPage, SpanSize } from "./engine.ts";

const pageRowsMax = 500;

/** Calls `Engine.measure`. An engine without it is read on this thread, so its estimates are exact. */
export async function measureRange(
  engine: Engine,
  family: Family,
  bounds: EngineBounds,
  spanMax: SpanSize | "estimate",
): Promise<MeasuredPage> {
  if (engine.measure !== undefined) return engine.measure(family, bounds, spanMax);
  const max = spanMax === "estimate" ? { bytes: Infinity, rows: Infinity } : spanMax;
  const spans: { first: Buffer; bytes: number; rows: number }[] = [];
  const rows = engine.iterate(family, { ...bounds, reverse: false, snapshot: null });
  try {
    for (let count = 0; await rows.next(); count++) {
      if (count === pageRowsMax) return { spans, rest: Buffer.from(rows.key) };
      const bytes = rows.key.length + rows.value.length;
      const last = spans.at(-1);
      if (last === undefined || last.bytes + bytes > max.bytes || last.rows + 1 > max.rows) {
        spans.push({ first: Buffer.from(rows.key), bytes, rows: 1 });
      } else {
        last.bytes += bytes;
        last.rows += 1;
      }
    }
    return { spans, rest: null };
  } finally {
    rows.close();
  }
}
