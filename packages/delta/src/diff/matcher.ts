// Finds the runs of a target's units that its base also has.
//
// Two indexes lead into the base. The coarse one samples all of it, and finds where a file has moved to. The
// fine one covers only what follows the last long match, and only while the two blobs differ there. It finds
// the short matches in a file that has changed.

import { type Content, corrupt, sizeOf } from "../content.ts";
import { blobStart, type Position } from "../deflate/splitter.ts";
import { filler } from "../deflate/units.ts";
import { indexOf, Segments, segmentOf, segmentUnits, slots } from "./segments.ts";

/** A base with more units has no delta. This bounds the list of its segments. */
const segmentsMax = 2 ** 20;

const coarseUnits = 16;
const coarseBitsMax = 23;
/** The least distance between two samples. It doubles with the size of the base. */
const strideMin = 32;
const loadedUnitsMin = 64;

/** A shorter match takes more bytes than its units do. */
const fineUnits = 4;
const fineBits = 20;
/** The fine index reaches this far ahead at first, and further the longer the difference lasts. */
const reachMin = 512;
const reachMax = 512 * 1024;
/** The search continues from a match of this length, even if it is far from the last one. */
const anchorUnits = 48;

export interface Matches {
  /** `literals` are the units between the previous match and this one. */
  add(literals: Uint16Array, match: { readonly address: number; readonly length: number }): void;
}

export class Matcher {
  readonly #segments: Segments;
  readonly #positions: Position[] = [];
  readonly #stride: number;
  readonly #coarseShift: number;
  /** The number of the sample, plus one, and eight more bits of its hash. */
  readonly #coarse: Uint32Array;
  readonly #checks: Uint8Array;
  /** Indexes into the loaded units. They may be stale, which the comparison of the units finds. */
  readonly #fine = new Int32Array(1 << fineBits);
  #fineFrom = 0;
  #fineEnd = 0;
  /** The address after the last match that the search follows, and the target's units since then. */
  #home = 0;
  #sinceHome = 0;
  /** Each load costs the receiver too, so far matches are skipped when this runs out. */
  #loadsLeft = slots;

  /** Reads the whole base. */
  constructor(base: Content) {
    const samplesBits = Math.ceil(Math.log2((2 * sizeOf(base)) / strideMin + 1024));
    const bits = Math.min(samplesBits, coarseBitsMax);
    this.#stride = strideMin * 2 ** (samplesBits - bits);
    this.#coarseShift = 32 - bits;
    this.#coarse = new Uint32Array(2 ** bits);
    this.#checks = new Uint8Array(2 ** bits);
    this.#segments = new Segments(base);
    for (let position = blobStart; position.bit < 8 * sizeOf(base);) {
      const segment = this.#positions.push(position) - 1;
      if (segment === segmentsMax) throw corrupt("the base has too many units");
      const { count, next } = this.#segments.load(segment, position);
      if (count === 0) break;
      this.#sample(segment * segmentUnits, count);
      position = next;
    }
  }

  positionOf(segment: number): Position {
    return this.#positions[segment] as Position;
  }

  #sample(address: number, count: number): void {
    const { units } = this.#segments;
    const stride = this.#stride;
    const start = indexOf(address);
    let sample = address / stride + 1;
    for (let at = start; at + coarseUnits <= start + count; at += stride, sample++) {
      const hash = coarseHash(units, at);
      this.#coarse[hash >>> this.#coarseShift] = sample;
      this.#checks[hash >>> this.#coarseShift] = hash;
    }
  }

  /** Reports the matches in the next units of the target. The last one may be empty. */
  match(target: Uint16Array, matches: Matches): void {
    const { units } = this.#segments;
    this.#loadsLeft += 2 * Math.ceil(target.length / segmentUnits);
    let covered = 0;
    let homeAt = -this.#sinceHome;
    for (let at = 0; at + coarseUnits <= target.length;) {
      const gap = at - homeAt;
      const wanted = this.#home + Math.min(reachMin + 2 * gap, reachMax);
      // The blobs may go on alike, as they do after the end of a segment.
      let index = this.#load(this.#home + gap);
      let length = index < 0 ? 0 : commonLength(units, index, target, at);
      if (length < anchorUnits) {
        if (this.#fineEnd < wanted) this.#indexFinely(wanted + reachMin);
        const near = this.#fine[fineHash(target, at)] as number;
        const nearLength = commonLength(units, near, target, at);
        // Indexing may have replaced the segment.
        if (index >= 0) length = commonLength(units, index, target, at);
        if (nearLength > length + 1) [index, length] = [near, nearLength];
      }
      let address = length < fineUnits ? -1 : this.#addressOf(index);
      if (address < 0 || length < coarseUnits) {
        const far = this.#findFar(target, at);
        if (far >= 0) address = far;
        index = address < 0 ? -1 : this.#load(address);
        length = index < 0 ? 0 : commonLength(units, index, target, at);
      }
      if (length < fineUnits) {
        // An odd step meets the samples of the base sooner or later.
        at += 1 + 2 * Math.min((at - covered) >> 9, 15);
        continue;
      }
      let back = 0;
      const backMax = Math.min(at - covered, index % segmentUnits);
      while (back < backMax && units[index - back - 1] === target[at - back - 1]) back++;
      matches.add(target.subarray(covered, at - back), {
        address: address - back,
        length: length + back,
      });
      at += length;
      covered = at;
      const isNear = Math.abs(address - this.#home - gap) < reachMin;
      if (length + back < (isNear ? 2 * fineUnits : anchorUnits)) continue;
      const isAtEnd = units[index + length] === filler;
      this.#moveHome(isAtEnd ? (segmentOf(address) + 1) * segmentUnits : address + length);
      homeAt = at;
    }
    this.#sinceHome = target.length - homeAt;
    if (covered < target.length) matches.add(target.subarray(covered), { address: 0, length: 0 });
  }

  /** Returns the address of a match that the coarse index knows, or -1. */
  #findFar(target: Uint16Array, at: number): number {
    const address = this.#lookUp(target, at);
    if (address < 0) return -1;
    if (!this.#segments.has(segmentOf(address))) {
      // Only a long match is worth decoding a segment. One of its later samples may have been overwritten.
      const first = Math.max(loadedUnitsMin, this.#stride);
      const goesOn = (by: number): boolean => this.#lookUp(target, at + by) === address + by;
      if (!goesOn(first) && !goesOn(first + this.#stride)) return -1;
    }
    const index = this.#load(address);
    const isMatch =
      index >= 0 && commonLength(this.#segments.units, index, target, at) >= coarseUnits;
    return isMatch ? address : -1;
  }

  #lookUp(target: Uint16Array, at: number): number {
    if (at + coarseUnits > target.length) return -1;
    const hash = coarseHash(target, at);
    const entry = hash >>> this.#coarseShift;
    if (this.#checks[entry] !== (hash & 0xff) || this.#coarse[entry] === 0) return -1;
    return ((this.#coarse[entry] as number) - 1) * this.#stride;
  }

  #moveHome(address: number): void {
    this.#home = address;
    if (address >= this.#fineFrom && address <= this.#fineEnd) return;
    this.#fineFrom = address;
    this.#fineEnd = address;
  }

  /** Of equal runs, the first after the last long match is the likeliest to go on, so it keeps its entry. */
  #indexFinely(wanted: number): void {
    const { units } = this.#segments;
    const fine = this.#fine;
    const home = indexOf(this.#home);
    while (this.#fineEnd < wanted) {
      const from = this.#load(this.#fineEnd);
      const count = Math.min(wanted - this.#fineEnd, segmentUnits - (this.#fineEnd % segmentUnits));
      this.#fineEnd += count;
      if (from < 0) continue;
      const end = Math.min(from + count, units.length - fineUnits);
      for (let at = from; at < end; at++) {
        const entry = fineHash(units, at);
        const before = fine[entry] as number;
        if (before < home || before >= at) fine[entry] = at;
      }
    }
  }

  /** Returns the index of the address in the loaded units, or -1 if it cannot be had. */
  #load(address: number): number {
    const segment = segmentOf(address);
    if (!this.#segments.has(segment)) {
      if (segment >= this.#positions.length || this.#loadsLeft <= 0) return -1;
      this.#loadsLeft--;
      this.#segments.load(segment, this.positionOf(segment));
    }
    return indexOf(address);
  }

  /** Returns -1 for a slot that is empty. */
  #addressOf(index: number): number {
    const segment = this.#segments.loaded[segmentOf(index)] as number;
    return segment < 0 ? -1 : segment * segmentUnits + (index % segmentUnits);
  }
}

/** A match ends with its segment. */
function commonLength(base: Uint16Array, index: number, target: Uint16Array, at: number): number {
  const lengthMax = Math.min(segmentUnits - (index % segmentUnits), target.length - at);
  let length = 0;
  while (length < lengthMax && base[index + length] === target[at + length]) length++;
  return length;
}

const pairAt = (units: Uint16Array, at: number): number =>
  (units[at] as number) | ((units[at + 1] as number) << 16);

function fineHash(units: Uint16Array, at: number): number {
  const hash =
    Math.imul(pairAt(units, at), 0x9e3779b1) + Math.imul(pairAt(units, at + 2), 0x85ebca77);
  return Math.imul(hash ^ (hash >>> 15), 0xc2b2ae3d) >>> (32 - fineBits);
}

function coarseHash(units: Uint16Array, at: number): number {
  let hash = 0;
  for (let pair = at; pair < at + coarseUnits; pair += 2) {
    hash = Math.imul(hash ^ pairAt(units, pair), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}
