// Replaces the deletion of a range with few rows by deletions of those rows. The engine runs seeks
// beside a range tombstone on its threads until it has compacted the tombstone away, which pays off
// only if the range had many rows.

import type { Engine, WriteBatch } from "../engine/engine.ts";
import { addChange, createWriteBatch, decodeWriteBatch } from "../engine/write-batch.ts";

const rowsMax = 1_024;

/** Returns an equivalent batch. All earlier writes must be visible in the engine. */
export async function withPlainDeletes(engine: Engine, batch: WriteBatch): Promise<WriteBatch> {
  const plain = createWriteBatch();
  for (const change of decodeWriteBatch(batch.encoded())) {
    if (change.type !== "delete-range") {
      addChange(plain, change);
      continue;
    }
    const { family, from: lower, to: upper } = change;
    const deletes = createWriteBatch();
    const options = { lower, upper, reverse: false, snapshot: null, keysOnly: true };
    const rows = engine.iterate(family, options);
    try {
      while (deletes.count <= rowsMax && (await rows.next())) deletes.delete(family, rows.key);
    } finally {
      rows.close();
    }
    if (deletes.count > rowsMax) addChange(plain, change);
    else plain.append(deletes.encoded());
  }
  return plain;
}
