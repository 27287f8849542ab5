// Tells raw from transactional data by its form, for a cluster that has no record of it yet. The
// column family proves nothing, because raw clients may write to all three.

import { formOfRow, type KeyMode, regionRange } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";

export const allRows = regionRange({ startKey: Buffer.alloc(0), endKey: null });

/** Returns the kind of most of the first rows of each family, or null if the store has none. */
export async function sampleRows(engine: Engine, rowsMax: number): Promise<KeyMode | null> {
  const counts = { raw: 0, transactional: 0, either: 0 };
  for (const family of ["lock", "write", "default"] as const) {
    const keysOnly = family === "default";
    const rows = engine.iterate(family, { ...allRows, reverse: false, snapshot: null, keysOnly });
    try {
      for (let count = 0; count < rowsMax && (await rows.next()); count += 1) {
        counts[formOfRow(family, rows.key, keysOnly ? null : rows.value)] += 1;
      }
    } finally {
      rows.close();
    }
  }
  // A transaction's long value always has a lock or a version that refers to it.
  if (counts.transactional === 0) return counts.raw + counts.either === 0 ? null : "raw";
  return counts.raw > counts.transactional ? "raw" : "transactional";
}
