// Restores a pair of backup files piece by piece. A piece goes in as table files if it can, and otherwise
// as rows, which cope with existing versions, deletions, splits and elections, and report damage.

import type { Clock } from "@sampan/env";
import { earliest, encodeRegionKey, type Key } from "../../core/index.ts";
import type { StagedTable } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type { RewriteRule } from "../../proto/import-sstpb.ts";
import { keyAfter } from "../transactional/snapshot-reader.ts";
import type { RestoreWriterDeps } from "./restore-writer.ts";
import { type RestoredRow, readRestoredRows } from "./restored-rows.ts";
import { buildRestoredTables, type RestoreSource, type TableTimes } from "./restored-tables.ts";
import { keepsTimestamps, timestampAfter, writeSnapshotRows } from "./snapshot-writer.ts";
import { sumOf } from "./table-ingest.ts";
import {
  ingestIfEmpty,
  keysOf,
  noTablesAfter,
  tableRowBytesMin,
  type VersionTablesDeps,
} from "./version-tables.ts";

export type PairRestoreDeps = RestoreWriterDeps & VersionTablesDeps;

export interface PairRestore extends RestoreSource {
  readonly signal: AbortSignal;
  /** Called before rows are written to a range that may have records or locks. */
  readonly checkRows?: (rows: readonly RestoredRow[]) => Promise<void>;
}

/** Tables are tried again after this many chunks of rows, which are about as much as one piece. */
const chunksPerPiece = 16;

/** Returns null once the rows are durable on a quorum. */
export async function restorePair(
  clock: Clock,
  deps: PairRestoreDeps,
  { checkRows, pair, range, rule, signal }: PairRestore,
): Promise<Draft<RegionError> | null> {
  for (let { start } = range; ; ) {
    signal.throwIfAborted();
    const rest = { start, end: range.end };
    const next = await restoreAsTables(deps, { pair, rule, range: rest });
    if (next !== null) {
      start = next;
      continue;
    }
    let chunks = 0;
    for await (const rows of readRestoredRows(pair, rule, rest)) {
      signal.throwIfAborted();
      await checkRows?.(rows);
      const error = await writeSnapshotRows(clock, deps, rows, rule);
      if (error !== null) return error;
      start = keyAfter(rows.at(-1)?.key ?? start);
      chunks += 1;
      if (chunks === chunksPerPiece) break;
    }
    if (chunks < chunksPerPiece) return null;
  }
}

/** Restores the first rows of the range, and returns the key after them. Returns null if it cannot. */
async function restoreAsTables(deps: PairRestoreDeps, source: RestoreSource): Promise<Key | null> {
  const { files } = deps.tableIngest;
  if (files === null) return null;
  const times = await chooseTimes(deps, source.rule);
  const tables = await buildRestoredTables(files, source, times).catch(noTablesAfter);
  return ingestRestored(deps, tables, times).finally(() => deps.tableIngest.discard(tables));
}

/** Empties `tables` once an ingest has taken them, because that can outlast the request. */
async function ingestRestored(
  deps: PairRestoreDeps,
  tables: StagedTable[],
  { commitTs, safePoint }: TableTimes,
): Promise<Key | null> {
  const { regions, scheduler, serveRegion } = deps;
  const [writes, ...values] = tables;
  if (writes === undefined || sumOf(tables, "rowBytes") < tableRowBytesMin) return null;
  const isInPast = commitTs === null;
  if (isInPast && (await timestampAfter(deps, writes.newestTs)) <= writes.newestTs) return null;
  const { start, end } = keysOf(writes);
  const region = regions.held.byKey(encodeRegionKey(regions.coding("transactional"), start));
  if (region === null) return null;
  const marked = [{ ...writes, replacesVersions: isInPast }, ...values];
  const isStillValid = () =>
    isInPast ? scheduler.safePoint.value === safePoint : scheduler.safePoint.value < commitTs;
  const reply = await serveRegion(region, async (context) => {
    tables.length = 0;
    return { isDone: await ingestIfEmpty(deps, context, marked, isStillValid) };
  });
  return "isDone" in reply && reply.isDone ? end : null;
}

/** Chooses what snapshot-writer.ts chooses for a key without records. */
async function chooseTimes(deps: PairRestoreDeps, rule: RewriteRule): Promise<TableTimes> {
  const safePoint = deps.scheduler.safePoint.value;
  if (await keepsTimestamps(deps, rule)) return { commitTs: null, safePoint };
  const { newTimestamp } = rule;
  const now = await timestampAfter(deps, newTimestamp);
  return { commitTs: newTimestamp > safePoint ? earliest(newTimestamp, now) : now, safePoint };
}
