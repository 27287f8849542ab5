// Imports versions as table files where a range has no records yet. None of the decisions that an import
// makes for each row is needed there. Wherever this declines, the caller writes rows instead.

import { assert, errorCode } from "@sampan/env";
import { dataRange, decodeVersionKey, type Key, type Modify } from "../../core/index.ts";
import type { EngineRow, StagedTable, TableFiles } from "../../engine/engine.ts";
import { createWriteBatch, decodeWriteBatch } from "../../engine/write-batch.ts";
import type { Context } from "../../proto/kvrpcpb.ts";
import { Refusal } from "../backup/own-requests.ts";
import { keyAfter } from "../transactional/snapshot-reader.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import type { TableIngest } from "./table-ingest.ts";

export interface VersionTablesDeps {
  readonly scheduler: TxnScheduler;
  readonly tableIngest: TableIngest;
}

/** Less than this is not worth a file, and the syncs of its ingestion. */
export const tableRowBytesMin = 64 * 1024;

/** Collects puts whose keys ascend within each family. */
export class VersionRows {
  readonly #batches = { write: createWriteBatch(), default: createWriteBatch() };

  get bytes(): number {
    return this.#batches.write.bytes + this.#batches.default.bytes;
  }

  add(modifies: readonly Modify[]): void {
    for (const modify of modifies) {
      assert(modify.type === "put" && modify.family !== "lock", "a table has only versions");
      this.#batches[modify.family].put(modify.family, modify.key, modify.value);
    }
  }

  /** The table of write records comes first. */
  async build(files: TableFiles): Promise<StagedTable[]> {
    const tables: StagedTable[] = [];
    try {
      for (const family of ["write", "default"] as const) {
        const table = await files.build(family, putsOf(this.#batches[family].encoded()));
        if (table !== null) tables.push(table);
      }
      return tables;
    } catch (error) {
      for (const { file } of tables) await files.remove(file);
      throw error;
    }
  }
}

export function* putsOf(encoded: Buffer): Iterable<EngineRow> {
  for (const change of decodeWriteBatch(encoded)) if (change.type === "put") yield change;
}

/** Rows may still be written when no file can be staged, because they need less free space. */
export function noTablesAfter(error: unknown): StagedTable[] {
  if (errorCode(error) === "disk-full" || errorCode(error) === "io") return [];
  throw error;
}

/** Returns the range from the first user key of a table of write records up to just after its last. */
export function keysOf(writes: StagedTable): { readonly start: Key; readonly end: Key } {
  const [first, last] = [decodeVersionKey(writes.first), decodeVersionKey(writes.last)];
  assert(first.ok && last.ok, "a table of write records has version keys");
  return { start: first.value.key, end: keyAfter(last.value.key) };
}

/**
 * Returns true once the tables are durable on a quorum. It always removes them. `isStillValid`
 * is called in the tick of the proposal.
 */
export async function ingestIfEmpty(
  { scheduler, tableIngest }: VersionTablesDeps,
  context: Context | null,
  tables: readonly StagedTable[],
  isStillValid: () => boolean,
): Promise<boolean> {
  const [writes] = tables;
  if (writes === undefined) return false;
  const { start, end } = keysOf(writes);
  // The latch keeps the range empty until the tables are applied.
  const ingested = scheduler.holdRange(start, end, async () => {
    const othersWrote = scheduler.regions.watch(context);
    for (const family of ["write", "default", "lock"] as const) {
      if (await scheduler.applier.engine.first(family, dataRange(start, end), null)) return false;
    }
    // Raw writes do not take these latches.
    const mayIngest = () => isStillValid() && !scheduler.mixing.isMixed;
    const check = () => othersWrote() ?? (mayIngest() ? null : { message: "rows are needed" });
    const reply = await tableIngest.ingest({ context, mode: "transactional", tables, check });
    return !(reply instanceof Refusal) && reply.regionError === undefined;
  });
  return await ingested.finally(() => tableIngest.discard(tables));
}
