// Makes and applies a delta, on the calling thread. A delta is a list of steps, each of which has some
// literal units and then copies a run of units from the base.

import { type Content, corrupt } from "../content.ts";
import { Joiner } from "../deflate/joiner.ts";
import { Splitter } from "../deflate/splitter.ts";
import { columnBytesMax, FrameWriter, readFrames } from "./frames.ts";
import { putLiterals, takeLiterals } from "./literals.ts";
import { Matcher, type Matches } from "./matcher.ts";
import { indexOf, Segments, segmentOf, segmentUnits, slots } from "./segments.ts";

/** It may throw to end the work, and must be done with the chunk when it returns. */
export type Write = (chunk: Uint8Array) => void;

/** The target is matched in parts of this size, so no step has more literals. */
const partUnits = 256 * 1024;
/** A frame ends after the part in which a column passes this. No part adds more than four bytes a unit. */
const frameBytes = columnBytesMax / 4;
/**
 * The matcher loads `slots` segments and two more for each one of the target, and begins with full slots.
 * The receiver never needs more loads than that, so a delta that asks for more is built to waste time.
 */
const loadsMax = (units: number): number => 2 * slots + (3 * (units + partUnits)) / segmentUnits;

/** An address is stored as one of these, or as its difference from the end of the literals. */
const sameAsBefore = 0;
const nextSegment = 1;

const startOfNext = (end: number): number => (segmentOf(Math.max(0, end - 1)) + 1) * segmentUnits;

function encodeAddress(address: number, end: number, literals: number): number {
  if (address === end) return sameAsBefore;
  if (address === startOfNext(end)) return nextSegment;
  const difference = address - end - literals;
  return difference >= 0 ? 2 + 2 * difference : 1 - 2 * difference;
}

function decodeAddress(code: number, end: number, literals: number): number {
  if (code === sameAsBefore) return end;
  if (code === nextSegment) return startOfNext(end);
  return end + literals + (code % 2 === 0 ? (code - 2) / 2 : (1 - code) / 2);
}

/** Throws `corrupt` if a blob begins like gzip but is not. */
export function writeDelta(base: Content, target: Content, write: Write): void {
  const matcher = new Matcher(base);
  const writer = new FrameWriter(write);
  const { frame } = writer;
  const atReceiver = new Int32Array(slots).fill(-1);
  let end = 0;
  const steps: Matches = {
    add(literals, { address, length }) {
      frame.literalCounts.putNumber(literals.length);
      putLiterals(frame, literals);
      frame.lengths.putNumber(length);
      if (length === 0) return;
      frame.addresses.putNumber(encodeAddress(address, end, literals.length));
      end = address + length;
      const segment = segmentOf(address);
      if (atReceiver[segment % slots] === segment) return;
      atReceiver[segment % slots] = segment;
      const { bit, expects, detail } = matcher.positionOf(segment);
      for (const each of [bit, expects, detail]) frame.positions.putNumber(each);
    },
  };
  const splitter = new Splitter(target);
  const part = new Uint16Array(partUnits);
  for (;;) {
    const count = splitter.fill(part, 0, partUnits);
    if (count === 0) break;
    matcher.match(part.subarray(0, count), steps);
    if (writer.bytes >= frameBytes) writer.flush();
  }
  writer.flush();
}

/** Throws `corrupt` for some wrong deltas and bases. Others give wrong bytes, which only a digest finds. */
export function writeTarget(base: Content, delta: Content, write: Write): void {
  const segments = new Segments(base);
  const joiner = new Joiner(write);
  const literals = new Uint16Array(partUnits + 1);
  let [end, units, loads] = [0, 0, 0];
  for (const frame of readFrames(delta)) {
    while (!frame.literalCounts.isRead) {
      const count = frame.literalCounts.takeNumber();
      const length = frame.lengths.takeNumber();
      const isValid = count <= partUnits && count + length > 0;
      if (!isValid || takeLiterals(frame, literals, count) !== count) throw invalidStep();
      joiner.push(literals, 0, count);
      units += count + length;
      if (length === 0) continue;
      const address = decodeAddress(frame.addresses.takeNumber(), end, count);
      const segment = segmentOf(address);
      end = address + length;
      if (address < 0 || segment >= 2 ** 31 || segmentOf(end - 1) !== segment) throw invalidStep();
      if (!segments.has(segment)) {
        if (++loads > loadsMax(units)) throw corrupt("the delta reads its base too often");
        const { positions } = frame;
        const [bit, expects] = [positions.takeNumber(), positions.takeNumber()];
        segments.load(segment, { bit, expects, detail: positions.takeNumber() });
      }
      joiner.push(segments.units, indexOf(address), indexOf(address) + length);
    }
    // Bytes that no step reads would cost time to decompress, which the output's size does not limit.
    if (!Object.values(frame).every(({ isRead }) => isRead))
      throw corrupt("a column of the delta has unused bytes");
  }
  joiner.end();
}

const invalidStep = (): Error => corrupt("the delta has an invalid step");
