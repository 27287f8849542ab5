// Measures the regions that the store leads. A scan stops as soon as its region is too large to merge,
// and the engine estimates the rest. A region that does not change is scanned ever less.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { type BackoffPolicy, backoffMs } from "@sampan/env/backoff";
import {
  type HeldRegions,
  type Region,
  type RegionId,
  regionRange,
  type SmallSize,
  type SplitLimits,
} from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { type CountedKeys, countRegion } from "../regions/region-count.ts";
import type { RegionGrowth, RegionSize } from "../regions/region-growth.ts";

const mebibyte = 1024 * 1024;
/** Larger regions are never merged, whatever PD's settings are. */
const smallMax: RegionSize = { bytes: 20 * mebibyte, rows: 200_000 };
/** A region is small up to this share of the split limits, so a merged one is far from a split. */
const splitShare = 1 / 4;
const intervalMs = 200;
const pauses: BackoffPolicy = { firstMs: 2_000, maxMs: 10 * 60_000 };
/** A scan delays the region's next one by this much, which bounds the CPU time spent on scans. */
const pauseMsPerRow = 5;
const pauseMsPerMebibyte = 30_000;
/** The limit of regions scanned per interval. */
const scansMax = 200;
/** Data that seems to compress better than this is partly in memory, where the engine cannot see it. */
const compressionMax = 16;

export interface MeasureDeps {
  readonly engine: Engine;
  readonly held: HeldRegions;
  readonly growth: Pick<RegionGrowth, "written">;
  readonly kind: () => Promise<CountedKeys>;
  readonly limits: SplitLimits | undefined;
  readonly leads: (region: Region) => boolean;
  /** Called after a region was measured. */
  readonly changed: (region: Region) => Promise<void>;
}

interface Measured {
  readonly version: number;
  readonly size: SmallSize | undefined;
  readonly estimate: RegionSize;
  /** The region's total writes when the scan began. */
  readonly written: RegionSize;
  /** How many measurements in a row have found no change. */
  readonly repeats: number;
  readonly dueMs: number;
}

export class RegionSizes {
  readonly #byId = new Map<RegionId, Measured>();

  /** Returns undefined if the region is too large to merge, or this version is not measured yet. */
  of({ epoch, id }: Region): SmallSize | undefined {
    const measured = this.#byId.get(id);
    return measured?.version === epoch.version ? measured.size : undefined;
  }

  /**
   * Returns the size at the last scan plus the writes since, or null if this version is not measured
   * yet. Overwrites count twice, but never take it above the size at which the region would split.
   */
  estimate({ growth, limits }: MeasureDeps, { epoch, id }: Region): RegionSize | null {
    const measured = this.#byId.get(id);
    if (measured?.version !== epoch.version) return null;
    const { bytes, rows } = measured.estimate;
    const since = growth.written(id, measured.written);
    return {
      bytes: Math.max(bytes, Math.min(bytes + since.bytes, limits?.regionBytesMax ?? Infinity)),
      rows: Math.max(rows, Math.min(rows + since.rows, limits?.regionRowsMax ?? Infinity)),
    };
  }

  /** Runs until the signal is aborted. A scan that fails is retried. */
  async run(env: Env, deps: MeasureDeps, signal: AbortSignal): Promise<void> {
    const { held, leads } = deps;
    const isDue = (region: Region) => {
      const known = this.#byId.get(region.id);
      const isFresh =
        known?.version === region.epoch.version && env.clock.monotonic() < known.dueMs;
      return !isFresh && region.mergingInto === undefined && leads(region);
    };
    const run = async (): Promise<void> => {
      // A follower does not count writes, so a region is measured again when the store leads it again.
      for (const id of this.#byId.keys()) {
        const region = held.byId(id);
        if (region === null || !leads(region)) this.#byId.delete(id);
      }
      try {
        for (const region of held.all.filter(isDue).slice(0, scansMax)) {
          if (!signal.aborted) await this.#measure(env, deps, { region, signal });
        }
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof IoError)) throw error;
        env.log.debug("cannot measure a region", { error: errorMessage(error) });
      }
    };
    await runPeriodically(env.clock, { intervalMs, delayMs: intervalMs, run }, signal);
  }

  async #measure(
    { clock }: Env,
    { changed, engine, growth, kind, limits }: MeasureDeps,
    { region, signal }: { readonly region: Region; readonly signal: AbortSignal },
  ): Promise<void> {
    const bytesMax = Math.min(smallMax.bytes, (limits?.regionBytesMax ?? Infinity) * splitShare);
    const rowsMax = Math.min(smallMax.rows, (limits?.regionRowsMax ?? Infinity) * splitShare);
    let bytes = 0;
    let rows = 0;
    const isSmall = () => bytes <= bytesMax && rows <= rowsMax;
    const written = growth.written(region.id);
    let lastKey = region.startKey;
    const add = (key: Uint8Array, added: RegionSize): boolean => {
      bytes += added.bytes;
      rows += added.rows;
      lastKey = key;
      return isSmall() || engine.approximateSize === undefined;
    };
    await countRegion({ engine, clock }, { region, kind: await kind(), signal }, { add });
    if (signal.aborted) return;
    const factor = isSmall() ? 1 : await wholeFactor(engine, region, { lastKey, bytes });
    const estimate = { bytes: Math.round(bytes * factor), rows: Math.round(rows * factor) };
    const mebibytes = Math.max(1, Math.ceil(bytes / mebibyte));
    const size = isSmall() ? { mebibytes, keys: roundUp(rows) } : undefined;
    const { version } = region.epoch;
    const before = this.#byId.get(region.id);
    const isSame =
      before?.version === version &&
      before.size?.mebibytes === size?.mebibytes &&
      before.size?.keys === size?.keys;
    const repeats = isSame ? before.repeats + 1 : 0;
    const costMs = Math.max(rows * pauseMsPerRow, (bytes / mebibyte) * pauseMsPerMebibyte);
    const dueMs = clock.monotonic() + Math.max(backoffMs(pauses, repeats), costMs);
    this.#byId.set(region.id, { version, size, estimate, written, repeats, dueMs });
    await changed(region);
  }
}

/** Returns how many times larger the region is than its scanned start, judging by their files. */
async function wholeFactor(
  engine: Engine,
  region: Region,
  { bytes, lastKey }: { readonly bytes: number; readonly lastKey: Uint8Array },
): Promise<number> {
  const onDisk = async (startKey: Uint8Array, endKey: Uint8Array | null) => {
    const bounds = regionRange({ startKey, endKey });
    const sizes = (["default", "write"] as const).map(
      (cf) => engine.approximateSize?.(cf, bounds) ?? 0,
    );
    return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
  };
  const scanned = await onDisk(region.startKey, lastKey);
  const rest = await onDisk(lastKey, region.endKey);
  return 1 + rest / (scanned * compressionMax < bytes ? bytes : scanned);
}

/** Rounds up to one significant digit, so that few writes cause a new report to PD. */
function roundUp(count: number): number {
  const unit = 10 ** (String(count).length - 1);
  return Math.ceil(count / unit) * unit;
}
