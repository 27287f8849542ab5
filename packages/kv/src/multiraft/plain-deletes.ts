// Replaces range deletions with point deletions. A snapshot fills the range that it deletes, and the
// engine would run seeks there on its threads instead of synchronously until the range tombstone is
// flushed or, with an older RocksDB, compacted away.

import type { Engine, WriteBatch } from "../engine/engine.ts";
import { createWriteBatch, decodeWriteBatch } from "../engine/write-batch.ts";

/** Returns an equivalent batch. All earlier writes must be visible in the engine. */
export async function withPlainDeletes(engine: Engine, batch: WriteBatch): Promise<WriteBatch> {
  const plain = createWriteBatch();
  for (const change of decodeWriteBatch(batch.encoded())) {
    if (change.type === "put") plain.put(change.family, change.key, change.value);
    else if (change.type === "delete") plain.delete(change.family, change.key);
    else {
      const { family, from: lower, to: upper } = change;
      const options = { lower, upper, reverse: false, snapshot: null, keysOnly: true };
      const rows = engine.iterate(family, options);
      try {
        while (await rows.next()) plain.delete(family, rows.key);
      } finally {
        rows.close();
      }
    }
  }
  return plain;
}
