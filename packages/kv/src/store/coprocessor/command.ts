// The Coprocessor command, with which TiDB runs a part of a query next to the data. This file takes the
// snapshot, by the rules of the other reads. The rest loads on first use:
//
//   queries.ts → pair-reader.ts → batches of pairs → evaluation.ts, here or in a thread (threads.ts)

import type { Env } from "@sampan/env";
import { collectedMessage, dataRange, type Key } from "../../core/index.ts";
import type { Request } from "../../proto/coprocessor.ts";
import type { Command } from "../commands.ts";
import { checkLeaderAfter, type KeyRange } from "../regions/region-guard.ts";
import { checksNewer, findNewer } from "../transactional/check-newer.ts";
import { ReadView } from "../transactional/read-view.ts";
import type { TxnScheduler } from "../transactional/txn-scheduler.ts";
import type { Queries, QueryOptions } from "./queries.ts";

/** If the store has no more locks than this, a query looks them up instead of scanning for them. */
const listedLocksMax = 512;
const noKey = Buffer.alloc(0);

export function createCoprocessorCommand(
  env: Env,
  scheduler: TxnScheduler,
  options: QueryOptions,
): Command<"coprocessor"> {
  const { engine, locks, regions, safePoint, times } = scheduler;
  let queries: Promise<Queries> | null = null;

  return async (request, { signal }) => {
    const { context, startTs: readTs } = request;
    const region = regions.range(context, "transactional", noKey);
    if (!("start" in region)) return { regionError: region };
    const ranges = rangesOf(request);
    const outside = keyOutside(region, ranges);
    const misplaced = outside === null ? null : regions.check(context, "transactional", [outside]);
    if (misplaced !== null) return { regionError: misplaced };
    if (readTs === 0n) return { otherError: "the coprocessor request has no start_ts" };

    // An index lookup has thousands of ranges. Waiting for a write between them does no harm.
    const span = spanOf(ranges);
    const ready = times.begin(readTs, (key) => span !== null && contains(span, key));
    const regionError = ready === null ? null : await checkLeaderAfter(regions, context, ready);
    if (regionError !== null) return { regionError };
    // The safe point is raised before anything is collected, so the snapshot below is complete.
    if (readTs < safePoint.value) {
      return { otherError: `${collectedMessage}: ${readTs} is before ${safePoint.value}` };
    }
    const view = new ReadView({ engine, locks, clock: env.clock }, { readTs, context });
    const lockedKeys =
      span === null ? [] : locks.listWithin(dataRange(span.start, span.end), listedLocksMax);
    const source = { engine, view, readTs, ranges, lockedKeys };
    try {
      queries ??= import("./queries.ts").then(({ Queries }) => new Queries(env, options));
      const { response, scanned } = await (await queries).run(request, source, signal);
      if (!checksNewer(context) || response.regionError != null) return response;
      const bounds = scanned().map(({ start, end }) => dataRange(start, end));
      const at = { readTs, snapshot: view.snapshot };
      const newer = await findNewer({ engine, clock: env.clock }, at, bounds);
      return newer === null ? response : { otherError: newer.retryable };
    } finally {
      view.release();
    }
  };
}

function rangesOf({ ranges }: Request): KeyRange[] {
  return ranges.map(({ start, end }) => ({ start, end: end.length === 0 ? null : end }));
}

function spanOf(ranges: readonly KeyRange[]): KeyRange | null {
  if (ranges[0] === undefined) return null;
  let { start, end } = ranges[0];
  for (const range of ranges) {
    if (Buffer.compare(range.start, start) < 0) start = range.start;
    if (end !== null && (range.end === null || Buffer.compare(range.end, end) > 0)) end = range.end;
  }
  return { start, end };
}

/** Returns a key of the ranges that the region lacks. Clipping them would silently lose rows. */
function keyOutside(region: KeyRange, ranges: readonly KeyRange[]): Key | null {
  for (const { start, end } of ranges) {
    if (end !== null && Buffer.compare(start, end) >= 0) continue;
    if (!contains(region, start)) return start;
    if (region.end !== null && (end === null || Buffer.compare(end, region.end) > 0))
      return region.end;
  }
  return null;
}

function contains({ start, end }: KeyRange, key: Key): boolean {
  return Buffer.compare(key, start) >= 0 && (end === null || Buffer.compare(key, end) < 0);
}
