// Keeps a replica that is late with GC from hiding a restored version.
//
// A leader restores no version beneath a newer one (core/actions/restore.ts). If this replica has an
// earlier deletion above it, the leader has collected that deletion, and the same write removes it here.

import { IoError } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { decodeWrite, type Timestamp, timestampBytes } from "../../core/index.ts";
import { encodeInvertedTimestamp } from "../../core/timestamp.ts";
import type { EngineReader, EngineRow, WriteBatch } from "../../engine/engine.ts";
import { eachPut } from "../../engine/write-batch.ts";
import { nameOf } from "../transactional/sorted-names.ts";

const readsAtOnce = 16;

/** Adds the removals to a batch of applied entries. All earlier batches must be in the engine. */
export async function uncoverRestored(engine: EngineReader, batch: WriteBatch): Promise<void> {
  const byKey = new Map<string, EngineRow[]>();
  eachPut(batch.encoded(), "write", (key, value) => {
    const name = nameOf(key.subarray(0, -timestampBytes));
    const rows = byKey.get(name) ?? [];
    rows.push({ key, value });
    byKey.set(name, rows);
  });
  const collected: Buffer[][] = [];
  try {
    await forEachConcurrently([...byKey.values()], readsAtOnce, async (rows) => {
      collected.push(await findCollected(engine, rows));
    });
  } catch (error) {
    // A failed read must not stop the store. The next round of GC removes the same records.
    if (!(error instanceof IoError)) throw error;
  }
  for (const key of collected.flat()) batch.delete("write", key);
}

/** `added` has the batch's records of one key, in the order of their entries. */
async function findCollected(engine: EngineReader, added: readonly EngineRow[]): Promise<Buffer[]> {
  const at = added.findLastIndex((row) => restoredAboveOf(row) !== null);
  const restored = added[at];
  if (restored === undefined) return [];
  const upper = restored.key;
  const safePoint = restoredAboveOf(restored) ?? 0n;
  let lower = Buffer.concat([
    upper.subarray(0, -timestampBytes),
    encodeInvertedTimestamp(safePoint),
  ]);
  const pending = added
    .slice(0, at)
    .filter(({ key }) => key.compare(lower) >= 0 && key.compare(upper) < 0);
  const above = new Map<string, EngineRow>();
  while (lower.compare(upper) < 0) {
    const row = await engine.first("write", { lower, upper }, null);
    if (row === null) break;
    above.set(nameOf(row.key), { key: Buffer.from(row.key), value: Buffer.from(row.value) });
    lower = Buffer.concat([row.key, Buffer.of(0)]);
  }
  for (const row of pending) above.set(nameOf(row.key), row);
  for (const { key } of added.slice(at)) above.delete(nameOf(key));
  // The long values of these records stay, because the restore may have written the same ones again.
  return [...above.values()]
    .filter((row) => hidesOlder(row) && (restoredAboveOf(row) ?? 0n) < safePoint)
    .map(({ key }) => Buffer.from(key));
}

function restoredAboveOf({ value }: EngineRow): Timestamp | null {
  const write = decodeWrite(value);
  return write.ok && write.value.type !== "rollback" ? (write.value.restoredAbove ?? null) : null;
}

/** A lock record hides through its hint. The leader has cleared the hints of those that it still has. */
function hidesOlder({ value }: EngineRow): boolean {
  const write = decodeWrite(value);
  if (!write.ok) return false;
  const { lastChange, type } = write.value;
  return type === "put" || type === "delete" || lastChange.type !== "unknown";
}
