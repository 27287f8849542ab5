// The GC command, which removes old versions, and DeleteRange, which removes all in a range.

import { dataRange } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { limitToLocks } from "../gc-limit.ts";
import { clipRange } from "../regions/region-guard.ts";
import { putBypass } from "../store-records.ts";
import { collectVersions } from "./collect-versions.ts";
import type { TxnCommand } from "./txn-scheduler.ts";

const noKey = Buffer.alloc(0);

/** The client guarantees that no read is older than the safe point. */
export const gc: TxnCommand<"gc"> = async (scheduler, request) => {
  const region = scheduler.regions.range(request.context, "transactional", noKey);
  if (!("start" in region)) return { regionError: region };
  const parts = { ...scheduler.local, env: scheduler.env, pauseMs: 0 };
  const range = dataRange(region.start, region.end);
  const safePoint = await limitToLocks(
    scheduler,
    await scheduler.safePoint.raise(request.safePoint),
  );
  await collectVersions(parts, range, { safePoint, signal: null });
  return {};
};

export const deleteRange: TxnCommand<"deleteRange"> = async (scheduler, request) => {
  const { context, startKey, endKey, notifyOnly } = request;
  const region = scheduler.regions.range(context, "transactional", startKey);
  if (!("start" in region)) return { regionError: region };
  const range = clipRange(region, [startKey, endKey]);
  if (range === null || notifyOnly) return {};
  const { lower, upper } = dataRange(range.start, range.end);
  const batch = createWriteBatch();
  for (const family of ["lock", "write", "default"] as const) {
    batch.deleteRange(family, lower, upper);
  }
  putBypass(batch);
  await scheduler.proposer.propose(context, batch);
  scheduler.memoryLocks.deleteRange({ lower, upper });
  return {};
};
