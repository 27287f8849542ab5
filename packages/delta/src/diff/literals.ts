// Stores the units that no match covers. Sorted into columns by their kind, they compress about as well as
// they did under deflate's own codes.

import { firstDistance, firstLength } from "../deflate/units.ts";
import type { Frame } from "./frames.ts";

/** The other values of the column `kinds` are 1 for the shortest match, 2 for the next, and so on. */
const kinds = { byte: 0, distance: 254, other: 255 } as const;
const lengthEnd = firstLength + kinds.distance - 1;

/** A length and its distance are one entry in `kinds`. */
export function putLiterals(frame: Frame, units: Uint16Array): void {
  for (let at = 0; at < units.length; at++) {
    let unit = units[at] as number;
    if (unit < firstLength) {
      frame.kinds.putByte(kinds.byte);
      frame.bytes.putByte(unit);
      continue;
    }
    if (unit < lengthEnd && at + 1 < units.length && (units[at + 1] as number) >= firstDistance) {
      frame.kinds.putByte(unit - firstLength + 1);
      unit = units[++at] as number;
    } else frame.kinds.putByte(unit >= firstDistance ? kinds.distance : kinds.other);
    frame.distanceHighs.putByte(unit >> 8);
    frame.distanceLows.putByte(unit & 0xff);
  }
}

/** Reads at least `count` units into `out`, which must have room for one more. Returns their number. */
export function takeLiterals(frame: Frame, out: Uint16Array, count: number): number {
  let at = 0;
  while (at < count) {
    const kind = frame.kinds.takeByte();
    if (kind === kinds.byte) {
      out[at++] = frame.bytes.takeByte();
      continue;
    }
    if (kind < kinds.distance) out[at++] = firstLength + kind - 1;
    out[at++] = (frame.distanceHighs.takeByte() << 8) | frame.distanceLows.takeByte();
  }
  return at;
}
