// Regions in the order of their start keys. They are kept in short runs, so that a lookup is two binary
// searches and a change moves the items of only one run.

import type { Region } from "./region.ts";

const runLengthMax = 512;

type Start = Pick<Region, "startKey">;

export class SortedRegions<Item extends Start = Region> {
  /** No run is empty. */
  readonly #runs: Item[][] = [];

  get last(): Item | null {
    return this.#runs.at(-1)?.at(-1) ?? null;
  }

  /** Returns the last region that starts at or before the key. */
  floor(key: Uint8Array): Item | null {
    const run = this.#runs[this.#runOf(key)] ?? [];
    return run[countUpTo(run, key) - 1] ?? null;
  }

  /** Returns the last region that starts before the key. */
  before(key: Uint8Array): Item | null {
    const index = this.#runOf(key);
    const run = this.#runs[index] ?? [];
    const at = countUpTo(run, key) - 1;
    if (!startsAt(run[at], key)) return run[at] ?? null;
    return run[at - 1] ?? this.#runs[index - 1]?.at(-1) ?? null;
  }

  /** Yields the regions from `floor(key)` on, or all if there is none. They must not change meanwhile. */
  *from(key: Uint8Array): Generator<Item> {
    let index = this.#runOf(key);
    let at = Math.max(0, countUpTo(this.#runs[index] ?? [], key) - 1);
    for (let run = this.#runs[index]; run !== undefined; run = this.#runs[++index]) {
      for (let region = run[at]; region !== undefined; region = run[++at]) yield region;
      at = 0;
    }
  }

  /** Adds a region, or replaces the one with the same start key. */
  set(region: Item): void {
    const index = this.#runOf(region.startKey);
    const run = this.#runs[index] ?? [];
    this.#runs[index] = run;
    const past = countUpTo(run, region.startKey);
    if (startsAt(run[past - 1], region.startKey)) run[past - 1] = region;
    else run.splice(past, 0, region);
    if (run.length > runLengthMax) this.#runs.splice(index + 1, 0, run.splice(runLengthMax / 2));
  }

  delete(startKey: Uint8Array): void {
    const index = this.#runOf(startKey);
    const run = this.#runs[index] ?? [];
    const at = countUpTo(run, startKey) - 1;
    if (!startsAt(run[at], startKey)) return;
    run.splice(at, 1);
    if (run.length === 0) this.#runs.splice(index, 1);
  }

  /** Returns the index of the last run that starts at or before the key, or 0. */
  #runOf(key: Uint8Array): number {
    let low = 0;
    let high = this.#runs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (Buffer.compare(this.#runs[middle]?.[0]?.startKey ?? key, key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function startsAt(region: Start | undefined, key: Uint8Array): boolean {
  return region !== undefined && Buffer.compare(region.startKey, key) === 0;
}

/** Counts the regions that start at or before the key. */
function countUpTo(run: readonly Start[], key: Uint8Array): number {
  let low = 0;
  let high = run.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (Buffer.compare(run[middle]?.startKey ?? key, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
