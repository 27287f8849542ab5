// The GC command, which removes old versions.

import { dataRange } from "../../core/index.ts";
import { limitToLocks } from "../gc-limit.ts";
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
