// Iterates over engine rows, and yields to the event loop periodically.

import type { Clock } from "@sampan/env";
import type { EngineIterator, EngineReader, Family, IterateOptions } from "../../engine/engine.ts";

/** About 3 ms of work. */
const rowsPerTick = 1000;

/** Calls `visit` for each row, until it returns false. */
export async function walkRows(
  { engine, clock }: { readonly engine: Pick<EngineReader, "iterate">; readonly clock: Clock },
  rows: IterateOptions & { readonly family: Family },
  visit: (iterator: EngineIterator) => boolean,
): Promise<void> {
  const iterator = engine.iterate(rows.family, rows);
  try {
    for (let count = 1; ; count += 1) {
      const next = iterator.next();
      const isRow = next instanceof Promise ? await next : next;
      if (!isRow || !visit(iterator)) return;
      if (count % rowsPerTick === 0) await clock.sleep(0);
    }
  } finally {
    iterator.close();
  }
}
