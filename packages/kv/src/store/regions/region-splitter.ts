// Splits regions that have grown too large in bytes or in keys, like TiKV's split check. Estimates say
// which regions to check (region-growth.ts). The check itself reads the region, without pauses, because
// samples can miss data that compresses far better than its neighbours. Reading is much faster than
// writing, so it keeps up.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { type BackoffPolicy, backoffMs } from "@sampan/env/backoff";
import { type Region, type RegionId, SplitCheck, type SplitLimits } from "../../core/index.ts";
import { Sweep } from "../../core/sweep.ts";
import type { Engine } from "../../engine/engine.ts";
import type { StoreRegions } from "../store-regions.ts";
import type { RegionBackend } from "./region-backend.ts";
import type { RegionChanges } from "./region-changes.ts";
import { type CountedKeys, countRegion } from "./region-count.ts";
import type { RegionSize } from "./region-growth.ts";

/** How often the splitter looks for regions that have grown. */
const intervalMs = 250;
/** The limits can be lowered, so each round also looks at this many regions that have not grown. */
const sweptMax = 16;
const retries: BackoffPolicy = { firstMs: 500, maxMs: 30_000 };
/** A part may miss its size by one of this many spans in each column family. */
const spansPerPart = 128;

export interface SplitterDeps {
  readonly backend: Pick<RegionBackend, "leads">;
  readonly engine: Engine;
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly kind: () => Promise<CountedKeys>;
}

interface SplitterOptions {
  readonly limits: SplitLimits;
  readonly signal: AbortSignal;
}

/** Runs until the signal is aborted. A split that fails is retried, and does not hold up the others. */
export async function splitRegions(
  env: Env,
  deps: SplitterDeps,
  { limits, signal }: SplitterOptions,
): Promise<void> {
  const { clock } = env;
  const { growth, held } = deps.regions;
  const failed = new Map<RegionId, { readonly count: number; readonly retryMs: number }>();
  const attempt = async (region: Region): Promise<void> => {
    const { count = 0, retryMs = 0 } = failed.get(region.id) ?? {};
    if (clock.monotonic() < retryMs) return;
    try {
      await splitOnce(env, deps, region, { limits: { ...limits }, signal });
      failed.delete(region.id);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof IoError)) throw error;
      env.log.warn("region split failed", { region: region.id, error: errorMessage(error) });
      failed.set(region.id, {
        count: count + 1,
        retryMs: clock.monotonic() + backoffMs(retries, count),
      });
    }
  };
  const grown = growth.follow();
  const sweep = new Sweep(() => held.values());
  const run = async (): Promise<void> => {
    for (const { id } of sweep.take(sweptMax)) grown.retry(id);
    for (const id of grown.take()) {
      if (!growth.isDue(id, limits)) {
        failed.delete(id);
        continue;
      }
      grown.retry(id);
      const region = held.byId(id);
      if (region === null || !deps.backend.leads(region)) {
        // The next leader measures the region itself.
        growth.forget(id);
        failed.delete(id);
      } else if (region.flashbackStartTs === undefined) await attempt(region);
    }
  };
  await runPeriodically(clock, { intervalMs, delayMs: intervalMs, run }, signal);
  grown.close();
}

/** One split uses a limited number of keys. The remainder keeps the region's ID, and stays due. */
async function splitOnce(
  env: Env,
  { engine, regions, changes, kind }: SplitterDeps,
  region: Region,
  { limits, signal }: SplitterOptions,
): Promise<void> {
  const { growth, held } = regions;
  const { id } = region;
  growth.beginCount(id);
  let counted: RegionSize | null = null;
  try {
    const check = new SplitCheck(limits);
    const spacing = {
      bytes: limits.partBytes / spansPerPart,
      rows: limits.partRows / spansPerPart,
    };
    const size = await countRegion({ engine, region, kind: await kind(), signal }, spacing, check);
    if (signal.aborted) return;
    const keys = check.splitKeys();
    const locate = () => held.byId(id) ?? { code: "region-not-found" as const, regionId: id };
    const split = keys.length === 0 ? null : await changes.split(locate, keys);
    if (split?.ok) env.log.debug("region split", { region: id, parts: split.value.length });
    // If this or another change has replaced the region, its size is unknown.
    if (held.byId(id) === region) counted = size;
  } finally {
    growth.endCount(id, counted);
  }
}
