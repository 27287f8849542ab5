// The units of the base, which is cut into segments and decoded on demand. A fixed number of them are in
// memory, so neither side needs memory or disk in proportion to the blob.
//
// An address is a segment's number times `segmentUnits`, plus an offset. A segment can only be in one slot,
// so the maker of a delta knows which segments the receiver has, and says where each other one begins.

import type { Content } from "../content.ts";
import { type Position, Splitter } from "../deflate/splitter.ts";
import { filler } from "../deflate/units.ts";

export const segmentUnits = 32 * 1024;
export const slots = 512;

export const segmentOf = (address: number): number => Math.floor(address / segmentUnits);

/** Returns where an address is in `Segments.units`, if its segment is loaded. */
export const indexOf = (address: number): number => address % (slots * segmentUnits);

export class Segments {
  /** The units after a segment's last one are `filler`. */
  readonly units = new Uint16Array(slots * segmentUnits);
  /** The segment in each slot. */
  readonly loaded = new Int32Array(slots).fill(-1);
  readonly #splitter: Splitter;

  constructor(base: Content) {
    this.#splitter = new Splitter(base);
  }

  has(segment: number): boolean {
    return this.loaded[segment % slots] === segment;
  }

  /** Returns the number of units, and where the next segment begins. */
  load(segment: number, position: Position): { readonly count: number; readonly next: Position } {
    const start = (segment % slots) * segmentUnits;
    this.#splitter.seek(position);
    const end = this.#splitter.fill(this.units, start, start + segmentUnits);
    this.units.fill(filler, end, start + segmentUnits);
    this.loaded[segment % slots] = segment;
    return { count: end - start, next: this.#splitter.position };
  }
}
