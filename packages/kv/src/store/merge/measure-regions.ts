// Connects the measuring of regions to the store's backend and to PD.

import type { Env } from "@sampan/env";
import { type Region, type StoreId, standaloneLeading } from "../../core/index.ts";
import type { PlacementDriver } from "../placement.ts";
import type { RegionBackend } from "../regions/region-backend.ts";
import type { MeasureDeps } from "./region-sizes.ts";

interface MeasuringStore extends Pick<MeasureDeps, "engine" | "kind" | "limits"> {
  readonly backend: RegionBackend;
  readonly placement: PlacementDriver;
  readonly storeId: StoreId;
}

/** Runs until the signal is aborted. */
export function measureRegions(
  env: Env,
  store: MeasuringStore,
  signal: AbortSignal,
): Promise<void> {
  const { backend, placement, storeId } = store;
  const { held, isReplicated, sizes } = backend;
  // A region that has all the keys has nothing to merge with.
  const hasNeighbour = ({ endKey, startKey }: Region) => startKey.length > 0 || endKey !== null;
  const leads = (region: Region) => {
    return hasNeighbour(region) && backend.isEnabled("merge") && backend.leads(region);
  };
  // A replicated store adds the sizes to the reports of its leaders.
  const changed = async (region: Region): Promise<void> => {
    if (isReplicated || held.byId(region.id) !== region) return;
    await placement.report([region], storeId, { ...standaloneLeading, size: sizes.of(region) });
  };
  return sizes.run(env, { ...store, held, leads, changed }, signal);
}
