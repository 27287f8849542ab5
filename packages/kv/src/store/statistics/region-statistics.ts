// The sizes and loads that the store reports to PD for the regions that it leads.

import { type Env, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import {
  type Leading,
  loadWindowMs,
  type Region,
  type RegionId,
  type RegionStats,
} from "../../core/index.ts";
import type { RegionSize } from "../regions/region-growth.ts";
import type { LoadSampler } from "./load-sampler.ts";
import { type MeasureDeps, RegionSizes } from "./region-sizes.ts";

export interface StatisticsDeps extends MeasureDeps {
  readonly sampler: LoadSampler;
  /** Whether PD may be told that a region is small enough to merge. */
  readonly mayMerge: () => boolean;
}

export interface Figures extends Pick<Leading, "size" | "stats"> {
  /** It changes whenever the figures do. */
  readonly revision: number;
}

const noFigures: Figures = { revision: 0 };

export class RegionStatistics {
  readonly #sizes = new RegionSizes();
  readonly #byId = new Map<RegionId, Figures & { readonly version: number }>();
  /** Each region's total writes at the start of the window. */
  #written = new Map<RegionId, RegionSize>();
  #revision = 0;

  /** A region has no figures just after a split or a merge. */
  of({ epoch, id }: Region): Figures {
    const known = this.#byId.get(id);
    return known?.version === epoch.version ? known : noFigures;
  }

  /** Runs until the signal is aborted. Calls `deps.changed` when a region's figures have changed. */
  async run(env: Env, deps: StatisticsDeps, signal: AbortSignal): Promise<void> {
    const changed = (region: Region) => this.#update(deps, region);
    const run = async (): Promise<void> => {
      const led = this.#endWindow(deps);
      // A failed report is a failed disk, which the store reports elsewhere.
      for (const region of led) await changed(region).catch(ignoreIoError);
    };
    await Promise.all([
      this.#sizes.run(env, { ...deps, changed }, signal),
      runPeriodically(env.clock, { intervalMs: loadWindowMs, delayMs: loadWindowMs, run }, signal),
    ]);
  }

  /** Returns the regions that the store leads. */
  #endWindow({ growth, held, leads, sampler }: StatisticsDeps): readonly Region[] {
    const before = this.#written;
    this.#written = new Map(held.all.map(({ id }) => [id, growth.written(id)]));
    const led = held.all.filter(leads);
    sampler.endWindow(new Map(led.map((one) => [one, growth.written(one.id, before.get(one.id))])));
    const ids = new Set(led.map(({ id }) => id));
    for (const id of this.#byId.keys()) if (!ids.has(id)) this.#byId.delete(id);
    return led;
  }

  async #update(deps: StatisticsDeps, region: Region): Promise<void> {
    const estimate = this.#sizes.estimate(deps, region);
    const size = deps.mayMerge() ? this.#sizes.of(region) : undefined;
    const stats: RegionStats = {
      ...deps.sampler.of(region),
      mebibytes: estimate === null ? 0 : Math.max(1, Math.ceil(estimate.bytes / 2 ** 20)),
      keys: estimate?.rows ?? 0,
    };
    const known = this.of(region);
    if (JSON.stringify([known.size, known.stats]) === JSON.stringify([size, stats])) return;
    this.#revision += 1;
    this.#byId.set(region.id, {
      version: region.epoch.version,
      revision: this.#revision,
      size,
      stats,
    });
    await deps.changed(region);
  }
}

function ignoreIoError(error: unknown): void {
  if (!(error instanceof IoError)) throw error;
}
