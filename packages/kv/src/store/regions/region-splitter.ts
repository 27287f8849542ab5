// Splits regions that have grown too large in bytes or in keys, like TiKV's split check.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { type RegionId, SplitCheck, type SplitLimits } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import type { StoreRegions } from "../store-regions.ts";
import type { RegionChanges } from "./region-changes.ts";
import { type CountedKeys, countRegion } from "./region-count.ts";
import type { RegionSize } from "./region-growth.ts";

/** How often the splitter looks for regions that have grown. */
const intervalMs = 500;

export interface SplitterDeps {
  readonly engine: Engine;
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly kind: () => Promise<CountedKeys>;
}

/** Runs until the signal is aborted. A split that fails is retried. */
export async function splitRegions(
  env: Env,
  deps: SplitterDeps,
  { limits, signal }: { readonly limits: SplitLimits; readonly signal: AbortSignal },
): Promise<void> {
  const { growth } = deps.regions;
  const due = { rows: limits.regionRowsMax, bytes: limits.regionBytesMax };
  const run = async (): Promise<void> => {
    try {
      for (const id of growth.due(due)) {
        while (await splitOnce(env, deps, { id, limits, signal }));
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof IoError)) throw error;
      env.log.warn("region split failed", { error: errorMessage(error) });
    }
  };
  await runPeriodically(env.clock, { intervalMs, delayMs: intervalMs, run }, signal);
}

interface OneSplit {
  readonly id: RegionId;
  readonly limits: SplitLimits;
  readonly signal: AbortSignal;
}

/**
 * Returns false if the region needs no further split. One split uses a limited number of keys, and
 * the remainder keeps the region's ID, so the caller repeats.
 */
async function splitOnce(
  env: Env,
  { engine, regions, changes, kind }: SplitterDeps,
  { id, limits, signal }: OneSplit,
): Promise<boolean> {
  const { growth, held } = regions;
  const region = held.byId(id);
  if (region === null || signal.aborted) {
    growth.forget(id);
    return false;
  }
  // The region stays due, and is split after the flashback.
  if (region.flashbackStartTs !== undefined) return false;
  growth.beginCount(id);
  let counted: RegionSize | null = null;
  try {
    const check = new SplitCheck(limits);
    const walk = { region, kind: await kind(), signal };
    const size = await countRegion({ engine, clock: env.clock }, walk, check);
    const keys = check.splitKeys();
    let isDue = keys.length > 0;
    if (isDue) {
      const locate = () => held.byId(id) ?? { code: "region-not-found" as const, regionId: id };
      const split = await changes.split(locate, keys);
      // The split can fail harmlessly if the region was split or merged meanwhile.
      if (split.ok && split.value.length === 1) isDue = false;
      else if (split.ok) env.log.debug("region split", { region: id, parts: split.value.length });
    }
    counted = size;
    return isDue;
  } finally {
    growth.endCount(id, counted);
  }
}
