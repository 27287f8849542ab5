// Estimates each region's load from a sample of the store's requests. A quiet store looks at every
// request, and a busy one at a few hundred a second, so most requests cost one decrement.

import type { Random } from "@sampan/env";
import {
  type ApiVersion,
  encodeRegionKey,
  type Flow,
  type FlowKind,
  isHotFlow,
  keyCoding,
  noLoad,
  type Region,
  type RegionId,
  type RegionLoad,
} from "../../core/index.ts";
import type { Maybe } from "../../engine/engine.ts";
import type { CommandRequest } from "../../proto/tikvpb.ts";
import type { RegionSize } from "../regions/region-growth.ts";
import { type RequestSample, sampleOf } from "./request-sample.ts";

/** After this many samples in a window, the sampling rate halves. */
const samplesPerRate = 2_048;
/** The keys from which a region's split key is chosen. Fewer say too little. */
const keysMax = 128;
const keysMin = 16;
/** Each side of a split key must get this share of the requests. */
const sideShareMin = 1 / 4;

type Counts = { bytes: number; keys: number; queries: number };

interface Window extends Record<FlowKind, Counts> {
  /** A uniform sample of the `keysSeen` region keys. */
  readonly keys: Buffer[];
  keysSeen: number;
}

interface Ended {
  /** The region's version. After a split or a merge, the load is that of another range. */
  readonly version: number;
  readonly load: RegionLoad;
  readonly median: Buffer | null;
}

export class LoadSampler {
  /** An estimate of the requests that have ended with a region error or an exception, since the start. */
  failures = 0;
  readonly #random: Random;
  readonly #apiVersion: ApiVersion;
  #windows = new Map<RegionId, Window>();
  #last = new Map<RegionId, Ended>();
  /** The mean number of requests for each sample. */
  #stride = 1;
  #untilSample = 1;
  #samples = 0;
  #requests = 0;

  constructor(random: Random, apiVersion: ApiVersion) {
    this.#random = random;
    this.#apiVersion = apiVersion;
  }

  // hot path
  observe(command: CommandRequest, response: Maybe<object>): void {
    this.#untilSample -= 1;
    if (this.#untilSample === 0) this.#sample(command, response);
  }

  /** Returns the load of the last whole window. */
  of({ epoch, id }: Region): RegionLoad {
    const last = this.#last.get(id);
    return last?.version === epoch.version ? last.load : noLoad;
  }

  /** The regions that have had a load in this window or the last. */
  get loaded(): readonly RegionId[] {
    return [...this.#windows.keys(), ...this.#last.keys()];
  }

  /** Ends the window. `written` has the leaders that may have had a load, and their writes in it. */
  endWindow(written: ReadonlyMap<Region, RegionSize>): void {
    const before = this.#last;
    this.#last = new Map();
    for (const [{ epoch, id }, { bytes, rows }] of written) {
      const window = this.#windows.get(id) ?? (bytes > 0 ? newWindow() : null);
      if (window === null) continue;
      const { version } = epoch;
      const last = before.get(id);
      const { load, median } = last?.version === version ? last : { load: noLoad, median: null };
      const flowOf = (kind: FlowKind, counts: Counts): Flow => {
        return { ...counts, hotDegree: isHotFlow(kind, counts) ? load[kind].hotDegree + 1 : 0 };
      };
      const keys = window.keys.length < keysMin ? [] : window.keys.sort(Buffer.compare);
      // A key that no longer divides the requests, as with ascending keys, would not spread them.
      const splitKey = median !== null && divides(median, keys) ? median : null;
      const read = flowOf("read", window.read);
      const write = flowOf("write", { ...window.write, bytes, keys: rows });
      this.#last.set(id, {
        version,
        load: { read, write, splitKey },
        median: keys[keys.length >> 1] ?? null,
      });
    }
    this.#windows = new Map();
    this.#stride = Math.max(1, Math.floor(this.#requests / samplesPerRate));
    this.#untilSample = Math.min(this.#untilSample, this.#stride);
    this.#samples = 0;
    this.#requests = 0;
  }

  #sample(command: CommandRequest, response: Maybe<object>): void {
    const weight = this.#stride;
    this.#requests += weight;
    this.#samples += 1;
    if (this.#samples % samplesPerRate === 0) this.#stride *= 2;
    // A fixed stride could always hit the same step of a repeated transaction.
    this.#untilSample = this.#stride === 1 ? 1 : 1 + this.#random.int(2 * this.#stride - 1);
    const fail = (): void => {
      this.failures += weight;
    };
    const count = (value: { readonly regionError?: object | null }): void => {
      if (value.regionError != null) fail();
      this.#count(sampleOf(command, value), weight);
    };
    if (response instanceof Promise) response.then(count, fail);
    else count(response);
  }

  #count(sample: RequestSample | null, weight: number): void {
    if (sample === null) return;
    const window = this.#windows.get(sample.regionId) ?? newWindow();
    this.#windows.set(sample.regionId, window);
    const counts = window[sample.kind];
    counts.bytes += sample.bytes * weight;
    counts.keys += sample.keys * weight;
    counts.queries += weight;
    if (sample.key === undefined) return;
    window.keysSeen += 1;
    const at = window.keysSeen <= keysMax ? window.keysSeen - 1 : this.#random.int(window.keysSeen);
    if (at >= keysMax) return;
    const key = encodeRegionKey(keyCoding(this.#apiVersion, sample.mode), sample.key);
    // Copy the key, because a view would keep the whole request alive.
    window.keys[at] = Buffer.from(new Uint8Array(key).buffer);
  }
}

function newWindow(): Window {
  const none = { bytes: 0, keys: 0, queries: 0 };
  return { read: { ...none }, write: { ...none }, keys: [], keysSeen: 0 };
}

function divides(key: Buffer, keys: readonly Buffer[]): boolean {
  const share = keys.filter((each) => each.compare(key) < 0).length / keys.length;
  return share >= sideShareMin && share <= 1 - sideShareMin;
}
