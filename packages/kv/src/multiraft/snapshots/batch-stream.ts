// A release without table files sends and expects a snapshot as one write batch. This file produces and
// consumes that batch in pieces, so that a store never has all of it in memory.

import { type Clock, IoError } from "@sampan/env";
import type {
  Engine,
  EngineRow,
  EngineSnapshot,
  Family,
  StagedTable,
  TableFiles,
  WriteBatch,
} from "../../engine/engine.ts";
import {
  addChange,
  BatchDecoder,
  changesOf,
  createWriteBatch,
  decodeWriteBatch,
  withMoreChanges,
} from "../../engine/write-batch.ts";
import type { GroupRange } from "../state-machine.ts";

/** The engine of an earlier release stops at a batch of 256 MiB, which also has to hold some deletes. */
const messageBytesMax = 255 * 1024 * 1024;
const chunkBytes = 256 * 1024;
/** About a millisecond of work, after which a scan yields to the event loop. */
export const rowsPerTick = 500;
/** The receiver collects this much for each file. The engine joins small files later. */
const tableBytes = 4 * 1024 * 1024;
/** Thousands of nearly empty regions would otherwise become thousands of tiny files. */
export const inlineBytesDefault = 256 * 1024;

export interface SnapshotRows {
  readonly view: EngineSnapshot;
  readonly range: GroupRange;
  readonly families: readonly Family[];
}

export interface ScanDeps {
  readonly clock: Clock;
  readonly data: Pick<Engine, "iterate">;
}

/** The batch begins with its number of changes, so the sender reads the rows twice. */
export async function countRows(
  deps: ScanDeps,
  head: Uint8Array,
  source: SnapshotRows,
): Promise<number> {
  let count = 0;
  let bytes = head.length;
  for await (const batch of scanRows(deps, source)) {
    count += batch.count;
    bytes += batch.bytes;
    if (bytes > messageBytesMax) {
      throw new IoError("invalid", "it is too large until every node is upgraded");
    }
  }
  return count;
}

/** Yields the pieces of a batch with the changes of `head`, followed by the source's `count` rows. */
export async function* encodeRows(
  deps: ScanDeps,
  head: Uint8Array,
  { count, source }: { readonly count: number; readonly source: SnapshotRows },
): AsyncGenerator<Uint8Array> {
  yield withMoreChanges(head, count);
  for await (const batch of scanRows(deps, source)) yield changesOf(batch.encoded());
}

async function* scanRows(
  { clock, data }: ScanDeps,
  { families, range, view }: SnapshotRows,
): AsyncGenerator<WriteBatch> {
  for (const family of families) {
    const rows = data.iterate(family, { ...range, reverse: false, snapshot: view });
    try {
      let batch = createWriteBatch();
      for (let count = 1; await rows.next(); count++) {
        batch.put(family, rows.key, rows.value);
        if (count % rowsPerTick === 0) await clock.sleep(1);
        if (batch.bytes < chunkBytes) continue;
        yield batch;
        batch = createWriteBatch();
        await clock.sleep(1);
      }
      if (batch.count > 0) yield batch;
    } finally {
      rows.close();
    }
  }
}

/**
 * Yields a batch's rows as staged tables, which the caller must remove. Records of the raft CF, and rows
 * that are too few for a file, are added to `inline`.
 */
export async function* stageRows(
  files: TableFiles,
  pieces: AsyncIterable<Uint8Array>,
  inline: WriteBatch,
): AsyncGenerator<StagedTable> {
  const decoder = new BatchDecoder();
  const lastKeys = new Map<Family, Buffer>();
  const rows = createWriteBatch();
  let family: Family = "default";
  async function* flush(): AsyncGenerator<StagedTable> {
    if (rows.bytes <= inlineBytesDefault) inline.append(rows.encoded());
    else {
      const table = await files.build(family, rowsOf(rows));
      if (table !== null) yield table;
    }
    rows.clear();
  }
  for await (const piece of pieces) {
    for (const change of decoder.take(piece)) {
      if (change.type !== "put" || change.family === "raft") {
        addChange(inline, change);
        continue;
      }
      if ((lastKeys.get(change.family)?.compare(change.key) ?? -1) >= 0) {
        throw new IoError("corrupt", "the rows of the snapshot are not in order");
      }
      lastKeys.set(change.family, change.key);
      if (change.family !== family || rows.bytes >= tableBytes) yield* flush();
      family = change.family;
      rows.put(family, change.key, change.value);
    }
  }
  if (!decoder.isComplete) throw new IoError("corrupt", "the snapshot lacks some of its rows");
  yield* flush();
}

function* rowsOf(batch: WriteBatch): Generator<EngineRow> {
  for (const change of decodeWriteBatch(batch.encoded())) if (change.type === "put") yield change;
}
