// Writes restored rows through Raft, at new timestamps.
//
// TiKV keeps a backup's timestamps. Here they may be below the GC safe point (row-timestamp.ts) or
// ahead of PD's time. With new ones, the rows of an incremental backup replace those of the full one.

import { type Clock, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { encodeRegionKey, type Key, putCommitted, timestampMax } from "../../core/index.ts";
import { PageReader } from "../../engine/row-page.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type { Context } from "../../proto/kvrpcpb.ts";
import type { ServeRegion } from "../backup/own-requests.ts";
import type { Rejected } from "../commands.ts";
import type { PlacementDriver } from "../placement.ts";
import type { StoreRegions } from "../store-regions.ts";
import { EngineView, noLocks } from "../transactional/engine-view.ts";
import { keyAfter, SnapshotReader } from "../transactional/snapshot-reader.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import type { RestoredRow } from "./restored-rows.ts";
import { rowTimestamp } from "./row-timestamp.ts";

export interface RestoreWriterDeps {
  readonly regions: StoreRegions;
  readonly scheduler: TxnScheduler;
  readonly serveRegion: ServeRegion;
  readonly placement: Pick<PlacementDriver, "timestamp">;
}

/** Long enough for a region that has just split off to elect its leader. */
const retriesMax = 6;
const retryPolicy = { firstMs: 50, maxMs: 1_000 };

/**
 * Returns null once the rows are durable on a quorum. A region may split while it is filled, and BR
 * gives up after 16 attempts, so the rows follow the splits for as long as this store leads.
 */
export async function writeRestoredRows(
  clock: Clock,
  deps: RestoreWriterDeps,
  rows: readonly RestoredRow[],
): Promise<Draft<RegionError> | null> {
  const { regions, serveRegion } = deps;
  const regionKey = (key: Key) => encodeRegionKey(regions.coding("transactional"), key);
  let rest = rows;
  for (let failures = 0; rest[0] !== undefined; ) {
    const region = regions.held.byKey(regionKey(rest[0].key));
    if (region === null) return { message: "the region has left this store" };
    const { endKey } = region;
    const outside =
      endKey === null
        ? -1
        : rest.findIndex(({ key }) => Buffer.compare(regionKey(key), endKey) >= 0);
    const inside = outside < 0 ? rest : rest.slice(0, outside);
    const { regionError } = await serveRegion(region, (context) =>
      writeInRegion(deps, context, inside),
    );
    if (regionError === undefined) {
      rest = rest.slice(inside.length);
      continue;
    }
    if (regionError.raftEntryTooLarge != null) {
      throw new IoError("invalid", `a row is too large: ${regionError.message}`);
    }
    if (failures === retriesMax) return regionError;
    await clock.sleep(backoffMs(retryPolicy, failures));
    failures += 1;
  }
  return null;
}

async function writeInRegion(
  { placement, scheduler }: RestoreWriterDeps,
  context: Context,
  all: readonly RestoredRow[],
): Promise<Partial<Rejected>> {
  const othersWrote = scheduler.regions.watch(context);
  const [rows, now] = await Promise.all([withoutPresent(scheduler, all), placement.timestamp()]);
  const interrupted = othersWrote();
  if (interrupted !== null) return { regionError: interrupted };
  const keys = rows.map(({ key }) => key);
  const written = await scheduler.write({ context, keys, hasValues: true }, (reader) => {
    const times = { commitTs: now, safePoint: scheduler.safePoint.value, now };
    if (now <= times.safePoint) return { modifies: [], isOvertaken: true };
    const modifies = rows.flatMap(({ key, value }) => {
      const at = rowTimestamp(reader, key, times);
      return at === null ? [] : putCommitted(key, at, value);
    });
    return { modifies, isImported: true, isOvertaken: false };
  });
  if (!written.ok) return { regionError: written.error };
  return written.value.isOvertaken
    ? { regionError: { message: "the GC safe point has passed the write" } }
    : {};
}

/** Leaves out the rows that an earlier attempt wrote, so that retries do not grow the region. */
async function withoutPresent(
  { engine, env }: TxnScheduler,
  rows: readonly RestoredRow[],
): Promise<readonly RestoredRow[]> {
  const [first, last] = [rows[0], rows.at(-1)];
  if (first === undefined || last === undefined) return rows;
  const view = new EngineView(engine, env.clock, engine.snapshot());
  const reader = new SnapshotReader(view, env.clock, {
    readTs: timestampMax,
    ranges: [{ start: first.key, end: keyAfter(last.key) }],
    reverse: false,
    keysOnly: false,
    withCommitTs: false,
    locks: noLocks,
  });
  try {
    const nameOf = (key: Key) => Buffer.from(key).toString("latin1");
    const wanted = new Map(rows.map((row) => [nameOf(row.key), row]));
    const present = new Set<RestoredRow>();
    // The range may have many other rows, so the search ends after as many as are written.
    for (let left = rows.length; left > 0; ) {
      const batch = await reader.next(left, left < rows.length);
      for (const stored = new PageReader(batch.bytes); stored.next() && !stored.isEndOfRange; ) {
        const row = wanted.get(nameOf(stored.key));
        if (row?.value != null && stored.value.equals(row.value)) present.add(row);
      }
      left = batch.follows === "end" ? 0 : left - batch.entries;
    }
    return rows.filter((row) => !present.has(row));
  } finally {
    view.release();
  }
}
