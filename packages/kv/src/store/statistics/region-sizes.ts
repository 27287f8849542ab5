// Measures the regions that the store leads. A region that is new to this leader, or has changed much, is
// measured promptly: it is read as far as the store's allowance goes, and the rest is estimated from its
// files. Spare allowance replaces estimates with exact sizes, and follows small changes.
// Regions that change wait in a queue, and a sweep with a fixed budget visits the others.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { type BackoffPolicy, backoffMs } from "@sampan/env/backoff";
import type {
  HeldRegions,
  Region,
  RegionActivity,
  RegionId,
  SmallSize,
  SplitLimits,
} from "../../core/index.ts";
import { Sweep } from "../../core/sweep.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Applier, UnsizedChange } from "../apply.ts";
import { type CountedKeys, measureRegion } from "../regions/region-count.ts";
import type { RegionGrowth, RegionSize } from "../regions/region-growth.ts";

const mebibyte = 1024 * 1024;
/** Larger regions are never merged, whatever PD's settings are. */
const smallMax: RegionSize = { bytes: 20 * mebibyte, rows: 200_000 };
/** A region is small up to this share of the split limits, so a merged one is far from a split. */
const splitShare = 1 / 4;
const intervalMs = 200;
/** The allowance for reading regions grows by 4 MiB a second, up to this limit. */
const allowanceBytesMax = 512 * mebibyte;
const allowanceBytesPerMs = (4 * mebibyte) / 1_000;
/** A region has changed much once this share of it was written or deleted. */
const changedShare = 1 / 8;
/** The pause after a measurement, which grows while the region does not change. */
const pauses: BackoffPolicy = { firstMs: 2_000, maxMs: 10 * 60_000 };
/** Unless a region changes much, its pause is also at least this. */
const pauseMsPerMebibyte = 30_000;
/** The limits per interval on regions, and on those among them that are not tiny. */
const regionsMax = 200;
const largeRegionsMax = 16;
const tinyBytes = mebibyte / 4;
/** The regions per interval among which one is sought for the spare allowance. */
const sweptMax = 16;
/** Tiny regions use up no allowance, so the sweep measures only one of them in this time. */
const tinyPauseMs = 1_000;

export interface MeasureDeps {
  readonly engine: Engine;
  readonly applier: Pick<Applier, "onUnsized">;
  readonly held: HeldRegions;
  readonly activity: RegionActivity;
  readonly growth: Pick<RegionGrowth, "follow" | "measured" | "written">;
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
  /** The region's total writes when the measurement began. */
  readonly written: RegionSize;
  /** How many measurements in a row have found no change. */
  readonly repeats: number;
  /** True if nothing was written between the previous measurement and this one. */
  readonly isQuiet: boolean;
  /** True if only a change is a reason to measure it again. */
  readonly isFinal: boolean;
  readonly atMs: number;
  /** From when spare allowance may be spent on it. */
  readonly dueMs: number;
}

export class RegionSizes {
  readonly #byId = new Map<RegionId, Measured>();
  /** The rows deleted since each region's measurement began. A range or a table counts as Infinity. */
  readonly #unsized = new Map<RegionId, number>();
  /** When each region's last measurement failed. */
  readonly #failedMs = new Map<RegionId, number>();
  /** The regions that may need a prompt measurement, those that have waited longest first. */
  readonly #queue = new Set<RegionId>();
  readonly #sweep = new Sweep(() => this.#byId.entries());
  #nextTinyMs = 0;
  #allowanceBytes = allowanceBytesMax;

  /** Returns undefined if the region is too large to merge, or this version is not measured yet. */
  of({ epoch, id }: Region): SmallSize | undefined {
    const measured = this.#byId.get(id);
    return measured?.version === epoch.version ? measured.size : undefined;
  }

  /**
   * Returns the measured size plus the writes since, or null if this version is not measured yet.
   * Overwrites count twice until the next measurement.
   */
  estimate({ growth }: MeasureDeps, { epoch, id }: Region): RegionSize | null {
    const measured = this.#byId.get(id);
    if (measured?.version !== epoch.version) return null;
    const { bytes, rows } = measured.estimate;
    const since = growth.written(id, measured.written);
    return { bytes: bytes + since.bytes, rows: rows + since.rows };
  }

  /** Runs until the signal is aborted. A measurement that fails is retried. */
  async run(env: Env, deps: MeasureDeps, signal: AbortSignal): Promise<void> {
    const { clock } = env;
    deps.applier.onUnsized = (change) => this.#note(deps.held, change);
    const cursors = [deps.activity.follow(), deps.growth.follow()];
    const run = async (): Promise<void> => {
      for (const cursor of cursors) for (const id of cursor.take()) this.#enqueue(deps, id);
      const allowed = this.#allowanceBytes + intervalMs * allowanceBytesPerMs;
      this.#allowanceBytes = Math.min(allowed, allowanceBytesMax);
      let large = 0;
      for (const region of this.#due(deps, clock.monotonic())) {
        try {
          if ((await this.#measure(env, deps, region, signal)) > tinyBytes) large += 1;
          this.#failedMs.delete(region.id);
        } catch (error) {
          if (signal.aborted) return;
          if (!(error instanceof IoError)) throw error;
          this.#unsized.set(region.id, Infinity);
          this.#failedMs.set(region.id, clock.monotonic());
          env.log.debug("cannot measure a region", { error: errorMessage(error) });
        }
        this.#queue.add(region.id);
        if (signal.aborted || large === largeRegionsMax) return;
      }
    };
    await runPeriodically(clock, { intervalMs, delayMs: intervalMs, run }, signal);
    for (const cursor of cursors) cursor.close();
  }

  #note(held: HeldRegions, { lower, upper }: UnsizedChange): void {
    const add = (id: RegionId, rows: number): void => {
      const before = this.#unsized.get(id);
      if (before === undefined) return;
      this.#unsized.set(id, before + rows);
      this.#queue.add(id);
    };
    if (upper === null) add(held.byKey(lower.subarray(1))?.id ?? 0, 1);
    else for (const { id } of regionsWithin(held, lower, upper)) add(id, Infinity);
  }

  #enqueue({ held, leads }: MeasureDeps, id: RegionId): void {
    const region = held.byId(id);
    if (region !== null && leads(region)) this.#queue.add(id);
    // A follower does not count writes, so a region is measured again when the store leads it again.
    else for (const map of [this.#byId, this.#unsized, this.#failedMs]) map.delete(id);
  }

  /** Yields the regions to measure now. Those that the caller does not take keep their places. */
  *#due(deps: MeasureDeps, nowMs: number): Generator<Region> {
    const spare = this.#allowanceBytes === allowanceBytesMax ? this.#nextSpare(deps, nowMs) : null;
    if (spare !== null) yield spare;
    let visits = Math.min(this.#queue.size, regionsMax);
    for (const id of this.#queue) {
      if (visits-- === 0) return;
      this.#queue.delete(id);
      const region = measurable(deps, id);
      if (region === null) continue;
      const dueMs = this.#promptMs(deps, region);
      if (dueMs <= nowMs) yield region;
      else if (dueMs !== Infinity) this.#queue.add(id);
    }
  }

  /** Returns when the region must be measured, or Infinity if it can wait for the sweep. */
  #promptMs(deps: MeasureDeps, { epoch, id }: Region): number {
    const failedMs = this.#failedMs.get(id);
    if (failedMs !== undefined) return failedMs + pauses.firstMs;
    const known = this.#byId.get(id);
    if (known?.version !== epoch.version) return -Infinity;
    const share = this.#shareChanged(deps, id, known);
    if (share >= changedShare) return known.atMs + pauses.firstMs;
    const isSettled = share === 0 && known.isQuiet && known.repeats > 0;
    return known.estimate.bytes <= tinyBytes && !isSettled ? known.dueMs : Infinity;
  }

  #nextSpare(deps: MeasureDeps, nowMs: number): Region | null {
    for (let visits = 0; visits < sweptMax; visits++) {
      for (const [id, known] of this.#sweep.take(1)) {
        const isTiny = known.estimate.bytes <= tinyBytes;
        if (nowMs < known.dueMs || this.#failedMs.has(id)) continue;
        if (isTiny && nowMs < this.#nextTinyMs) continue;
        if (known.isFinal && this.#shareChanged(deps, id, known) === 0) continue;
        if (isTiny) this.#nextTinyMs = nowMs + tinyPauseMs;
        return measurable(deps, id);
      }
    }
    return null;
  }

  #shareChanged({ growth }: MeasureDeps, id: RegionId, { estimate, written }: Measured): number {
    const since = growth.written(id, written);
    const rows = since.rows + (this.#unsized.get(id) ?? 0);
    return Math.max(since.bytes / (estimate.bytes + 1), rows / (estimate.rows + 1));
  }

  /** Returns the region's bytes. */
  async #measure(
    { clock }: Env,
    { changed, engine, growth, held, kind, limits }: MeasureDeps,
    region: Region,
    signal: AbortSignal,
  ): Promise<number> {
    const { id, epoch } = region;
    const { version } = epoch;
    const written = growth.written(id);
    this.#unsized.set(id, 0);
    const allowance = Math.max(0, this.#allowanceBytes);
    const walk = { engine, region, kind: await kind(), signal };
    // The engine reads several MiB at a time, so a small allowance is saved up.
    const estimate = await measureRegion(walk, allowance < smallMax.bytes ? 0 : allowance);
    const { bytes } = estimate;
    if (allowance >= smallMax.bytes) this.#allowanceBytes -= Math.min(bytes, allowance);
    if (signal.aborted || held.byId(id)?.epoch.version !== version) return bytes;
    if (limits !== undefined) growth.measured(id, estimate, limits);
    const before = this.#byId.get(id);
    const isSame = before?.version === version && before.estimate.bytes === bytes;
    const repeats = isSame ? before.repeats + 1 : 0;
    const isBest = estimate.isExact || allowance === allowanceBytesMax;
    // A write is counted before it is applied, so a measurement may have missed the latest ones.
    const isQuiet = written.bytes === (before?.written.bytes ?? 0);
    const isFinal = isBest && bytes > tinyBytes && isQuiet;
    const atMs = clock.monotonic();
    const costMs = isBest ? (bytes / mebibyte) * pauseMsPerMebibyte : 0;
    const dueMs = atMs + Math.max(backoffMs(pauses, repeats), costMs);
    const size = smallSizeOf(estimate, limits);
    this.#byId.set(id, {
      version,
      size,
      estimate,
      written,
      repeats,
      isQuiet,
      isFinal,
      atMs,
      dueMs,
    });
    await changed(region);
    return bytes;
  }
}

function measurable({ held, leads }: MeasureDeps, id: RegionId): Region | null {
  const region = held.byId(id);
  return region !== null && region.mergingInto === undefined && leads(region) ? region : null;
}

/** Yields the regions that overlap a range of data keys. The end of all data lacks their prefix. */
function* regionsWithin(held: HeldRegions, lower: Buffer, upper: Buffer): Generator<Region> {
  const start = lower.subarray(1);
  let region = upper[0] === lower[0] ? held.previous(upper.subarray(1)) : held.last;
  while (region !== null && (region.endKey === null || Buffer.compare(start, region.endKey) < 0)) {
    yield region;
    region = held.previous(region.startKey);
  }
}

function smallSizeOf({ bytes, rows }: RegionSize, limits?: SplitLimits): SmallSize | undefined {
  const bytesMax = Math.min(smallMax.bytes, (limits?.regionBytesMax ?? Infinity) * splitShare);
  const rowsMax = Math.min(smallMax.rows, (limits?.regionRowsMax ?? Infinity) * splitShare);
  if (bytes > bytesMax || rows > rowsMax) return undefined;
  return { mebibytes: Math.max(1, Math.ceil(bytes / mebibyte)), keys: roundUp(rows) };
}

/** Rounds up to one significant digit, so that few writes cause a new report to PD. */
function roundUp(count: number): number {
  const unit = 10 ** (String(count).length - 1);
  return Math.ceil(count / unit) * unit;
}
