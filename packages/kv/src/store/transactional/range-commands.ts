// The GC command, which removes old versions, and DeleteRange, which removes all in a range.

import { dataRange } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RequestOf, ResponseOf } from "../commands.ts";
import { regionIdOf } from "../regions/propose.ts";
import { clipRange } from "./clip-range.ts";
import { collectVersions } from "./collect-versions.ts";
import type { KeyWriter } from "./key-writer.ts";

const noKey = Buffer.alloc(0);

export function createRangeCommands(store: KeyWriter) {
  const { env, propose, regions } = store;

  /** The client guarantees that no read and no lock is older than the safe point. */
  async function gc(request: RequestOf<"gc">): Promise<Draft<ResponseOf<"gc">>> {
    const region = regions.range(request.context, "transactional", noKey);
    if (!("start" in region)) return { regionError: region };
    const parts = { ...store.local, env, pauseMs: 0 };
    const range = dataRange(region.start, region.end);
    const safePoint = await store.safePoint.raise(request.safePoint);
    await collectVersions(parts, range, { safePoint, signal: null });
    return {};
  }

  async function deleteRange(
    request: RequestOf<"deleteRange">,
  ): Promise<Draft<ResponseOf<"deleteRange">>> {
    const { context, startKey, endKey, notifyOnly } = request;
    const region = regions.range(context, "transactional", startKey);
    if (!("start" in region)) return { regionError: region };
    const range = clipRange(region, [startKey, endKey]);
    if (range === null || notifyOnly) return {};
    const { lower, upper } = dataRange(range.start, range.end);
    const batch = createWriteBatch();
    for (const family of ["lock", "write", "default"] as const) {
      batch.deleteRange(family, lower, upper);
    }
    await propose(regionIdOf(context), batch);
    return {};
  }

  return { gc, deleteRange };
}
