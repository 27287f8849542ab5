// Splits an operation on many keys, or on a range, by region, and retries the parts whose region
// has changed.

import type { KeySpace, WireRange } from "../key-space.ts";
import type { Backoffer } from "./backoffer.ts";
import type { Cluster } from "./cluster.ts";
import type { KnownRegion } from "./region-cache.ts";

/** The cluster, or the router of stale reads, which has its own region cache. */
export interface Router extends Pick<Cluster, "call" | "command" | "scans"> {
  readonly regions: Pick<Cluster["regions"], "before" | "replace" | "withKey">;
}

export interface KeyScope {
  readonly cluster: Router;
  readonly space: KeySpace;
}

export interface Batches<Item> {
  readonly items: readonly Item[];
  /** Returns the item's wire key, which includes the keyspace prefix. */
  keyOf(item: Item): Uint8Array;
  bytesOf(item: Item): number;
  readonly countMax: number;
  readonly bytesMax: number;
}

/** The limit of concurrent requests per operation. */
const parallelMax = 16;

/** Items that belong to one region, in their original order. */
export interface RegionBatch<Item> {
  readonly region: KnownRegion;
  readonly items: readonly Item[];
}

export async function batchesOf<Item>(
  { cluster, space }: KeyScope,
  wanted: Batches<Item>,
  backoffer: Backoffer,
): Promise<RegionBatch<Item>[]> {
  const batches: { region: KnownRegion; items: Item[]; bytes: number }[] = [];
  const newest = new Map<bigint, (typeof batches)[number]>();
  for (const item of wanted.items) {
    const region = await cluster.regions.withKey(space.regionKey(wanted.keyOf(item)), backoffer);
    const bytes = wanted.bytesOf(item);
    const known = newest.get(region.id);
    const hasRoom =
      known !== undefined &&
      known.items.length < wanted.countMax &&
      known.bytes + bytes <= wanted.bytesMax;
    if (hasRoom) {
      known.items.push(item);
      known.bytes += bytes;
      continue;
    }
    const batch = { region, items: [item], bytes };
    newest.set(region.id, batch);
    batches.push(batch);
  }
  return batches;
}

/**
 * Runs `run` on each batch. If it returns null, the region may have changed, and the items are
 * regrouped and retried. After a failure, waits for the batches in flight and starts no more.
 */
export async function forBatches<Item, Result>(
  scope: KeyScope,
  wanted: Batches<Item>,
  backoffer: Backoffer,
  run: (batch: RegionBatch<Item>) => Promise<Result | null>,
): Promise<Result[]> {
  const results: Result[] = [];
  const waiting = await batchesOf(scope, wanted, backoffer);
  const failures: unknown[] = [];
  const work = async (): Promise<void> => {
    for (let batch = waiting.shift(); batch !== undefined; batch = waiting.shift()) {
      const result = await run(batch);
      if (result !== null) results.push(result);
      else waiting.push(...(await batchesOf(scope, { ...wanted, items: batch.items }, backoffer)));
    }
  };
  const fail = (error: unknown): void => {
    failures.push(error);
    waiting.length = 0;
  };
  const workers = Array.from({ length: Math.min(parallelMax, waiting.length) }, work);
  await Promise.all(workers.map((worker) => worker.catch(fail)));
  if (failures.length > 0) throw failures[0];
  return results;
}

/** Where a walk continues. */
export type Step =
  /** Retry the same range, because the region may have changed. */
  | "again"
  | "next-region"
  | "stop"
  /** Continue in the same region: from this key on, or below it in a reverse walk. */
  | Uint8Array;

export interface RegionSlice extends WireRange {
  readonly region: KnownRegion;
}

/** Calls `visit` for each region in order, with the part of the range that the region contains. */
export async function walkRegions(
  { cluster, space }: KeyScope,
  walk: {
    readonly range: WireRange;
    readonly reverse: boolean;
    readonly backoffer: () => Backoffer;
  },
  visit: (slice: RegionSlice, backoffer: Backoffer) => Promise<Step>,
): Promise<void> {
  const { reverse } = walk;
  let { start, end } = walk.range;
  let backoffer = walk.backoffer();
  while (end === null || Buffer.compare(start, end) < 0) {
    const region = reverse
      ? await cluster.regions.before(end === null ? null : space.regionKey(end), backoffer)
      : await cluster.regions.withKey(space.regionKey(start), backoffer);
    const slice = { region, ...clip({ start, end }, region, space) };
    const step = await visit(slice, backoffer);
    if (step === "stop") return;
    if (step === "again") continue;
    backoffer = walk.backoffer();
    const edge = reverse ? slice.start : slice.end;
    const at = step === "next-region" ? edge : step;
    if (at === null) return;
    if (reverse) end = at;
    else start = at;
  }
}

function clip(range: WireRange, region: KnownRegion, space: KeySpace): WireRange {
  const first = space.fromRegionKey(region.start);
  const last = region.end === null ? null : space.fromRegionKey(region.end);
  const start = Buffer.compare(range.start, first) < 0 ? first : range.start;
  if (last === null || range.end === null) return { start, end: range.end ?? last };
  return { start, end: Buffer.compare(range.end, last) < 0 ? range.end : last };
}
