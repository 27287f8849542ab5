// Decides which requests a region in a flashback serves, and builds TiKV's errors for the others.

import type { HeldRegions, Region, Timestamp } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type { Context } from "../../proto/kvrpcpb.ts";
import type { Checks } from "../commands.ts";

export interface RegionRequest {
  readonly context?: Partial<Pick<Context, "regionEpoch" | "regionId">> | null;
}

/**
 * Returns null if the request may proceed. One for another epoch passes too: its keys may be in
 * another region by now, and the handler's error tells the client so.
 */
// hot path
export function checkFlashback(
  held: HeldRegions,
  { inFlashback }: Checks,
  request: RegionRequest,
): Draft<RegionError> | null {
  const { context } = request;
  const region = held.byId(Number(context?.regionId ?? 0));
  if (region?.flashbackStartTs === undefined || inFlashback === "served") return null;
  if (Number(context?.regionEpoch?.version) !== region.epoch.version) return null;
  // TiDB reads its schema just below the start of the flashback.
  const isOld = inFlashback === "old-reads" && readTsOf(request) < region.flashbackStartTs;
  return isOld ? null : inProgressError(region);
}

function readTsOf(request: object): Timestamp {
  const { version, startTs = 0n } = request as { version?: Timestamp; startTs?: Timestamp };
  return version ?? startTs;
}

export function inProgressError({ id, flashbackStartTs }: Region): Draft<RegionError> {
  return {
    message: `region ${id} is in the flashback that started at ${flashbackStartTs}`,
    flashbackInProgress: { regionId: BigInt(id), flashbackStartTs },
  };
}

/** TiDB takes this to mean that an earlier attempt has finished the region. */
export function notPreparedError({ id }: Region): Draft<RegionError> {
  return {
    message: `region ${id} is not prepared for a flashback`,
    flashbackNotPrepared: { regionId: BigInt(id) },
  };
}
