// Rechecks leadership after a read has waited for a write. The store may have lost leadership
// during the wait, and its data would then be stale.

import type { Draft } from "../proto/codec.ts";
import type { RegionError } from "../proto/errorpb.ts";
import type { Context } from "../proto/kvrpcpb.ts";
import type { RegionGuard } from "./regions/region-guard.ts";

/** Awaits `ready`. Returns null if the store led the region throughout, or else a region error. */
export async function checkLeaderAfter(
  regions: RegionGuard,
  context: Context | null,
  ready: Promise<unknown>,
): Promise<Draft<RegionError> | null> {
  const othersLead = regions.watch(context);
  await ready;
  return othersLead() ?? regions.check(context, "transactional", []);
}
