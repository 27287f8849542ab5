// Follows which regions have traffic, and adds up their last reports by key range. A store reports a
// region's flows only when they change, so the last report holds until the next one.

import type { Clock } from "@sampan/env";
import {
  perSecond,
  type Region,
  type RegionId,
  type RegionLoad,
  type StoreId,
} from "../../core/index.ts";
import { Pacer } from "../pacer.ts";
import type { Regions } from "../regions.ts";
import { figureCount, type Heat, joinAxes, rangeOf } from "./heat.core.ts";

/** Regions whose keys differ only after this many bytes share a range. */
const keyBytesMax = 512;
/**
 * With more active regions than this, a range of its own goes only to about this many evenly chosen ones,
 * and to each that has this fraction of a figure. That bounds the sort.
 */
const chosenMax = 256;
/**
 * Beyond this many active regions, light ones are counted as part of a later one, until together they have
 * this fraction of a figure. That bounds the memory and the searches of a sample.
 */
const separateMax = 2_048;
const regionsPerTurn = 2_000;

export interface TrafficSample {
  /** Per second, like `totals`. */
  readonly heat: Heat;
  readonly totals: readonly number[];
}

interface Flow {
  readonly start: Uint8Array;
  readonly end: Uint8Array | null;
  readonly figures: readonly number[];
}

/** In the order of `heatFigures`. */
function figuresOf({ read, write }: RegionLoad): number[] {
  return [
    perSecond(write.bytes),
    perSecond(read.bytes),
    perSecond(write.queries),
    perSecond(read.queries),
  ];
}

function keyOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1", 0, keyBytesMax);
}

export class Traffic {
  readonly #clock: Clock;
  readonly #regions: Regions;
  readonly #active = new Set<RegionId>();

  constructor(clock: Clock, regions: Regions) {
    this.#clock = clock;
    this.#regions = regions;
    regions.onChange((before, after) => {
      if (after !== null && hasTraffic(after.stats)) this.#active.add(after.region.id);
      else if (before !== null) this.#active.delete(before.region.id);
    });
  }

  /** Leaves out the regions whose leaders are not on these stores, because their reports are outdated. */
  async sample(heard: ReadonlySet<StoreId>): Promise<TrafficSample> {
    const pacer = new Pacer(this.#clock, regionsPerTurn);
    const { flows, totals } = await this.#collect(heard, pacer);
    const keys = new Set<string>();
    const stride = Math.ceil(flows.length / chosenMax);
    await pacer.each(flows.entries(), ([at, { end, figures, start }]) => {
      const isHeavy = figures.some((value, figure) => value * chosenMax > (totals[figure] ?? 0));
      if (!isHeavy && at % stride !== 0) return;
      keys.add(keyOf(start));
      if (end !== null) keys.add(keyOf(end));
    });
    const axis = joinAxes([keys]);
    const values = new Float64Array(axis.length * figureCount);
    await pacer.each(flows, ({ figures, start }) => {
      const offset = rangeOf(axis, keyOf(start)) * figureCount;
      for (const [at, value] of figures.entries())
        values[offset + at] = (values[offset + at] ?? 0) + value;
    });
    return { heat: { axis, values }, totals };
  }

  async #collect(heard: ReadonlySet<StoreId>, pacer: Pacer) {
    const regions = this.#regions;
    const flows: Flow[] = [];
    const totals = new Float64Array(figureCount);
    const carried = new Float64Array(figureCount);
    let last: Region | null = null;
    const addFlow = ({ endKey, startKey }: Region): void => {
      flows.push({ start: startKey, end: endKey, figures: [...carried] });
      carried.fill(0);
      last = null;
    };
    await pacer.each([...this.#active], (id) => {
      const region = regions.byId(id);
      const state = region && regions.stateOf(region);
      if (state === null || !heard.has(state.leader ?? 0)) return;
      const figures = figuresOf(state.stats);
      let isSeparate = flows.length < separateMax;
      for (let at = 0; at < figureCount; at++) {
        totals[at] = (totals[at] ?? 0) + (figures[at] ?? 0);
        carried[at] = (carried[at] ?? 0) + (figures[at] ?? 0);
        isSeparate ||= (carried[at] ?? 0) * separateMax > (totals[at] ?? 0);
      }
      last = state.region;
      if (isSeparate) addFlow(last);
    });
    if (last !== null) addFlow(last);
    return { flows, totals: [...totals] };
  }
}

function hasTraffic({ read, write }: RegionLoad): boolean {
  return read.queries + write.queries + read.bytes + write.bytes > 0;
}
