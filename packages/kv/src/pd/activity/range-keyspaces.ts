// Lists the keyspaces that each key range of an API V2 cluster overlaps.

import { encodeBytes } from "../../core/memcomparable.ts";
import type { HeatRange } from "../../health/activity-replies.ts";
import type { KeyspaceRecord } from "../keyspaces.ts";

const listedMax = 6;

type Overlap = Required<Pick<HeatRange, "keyspaces" | "more_keyspaces">>;

/** `starts` are the ascending region keys of adjacent ranges. The keyspaces are ordered by ID. */
export function keyspacesOfRanges(
  starts: readonly Buffer[],
  keyspaces: readonly Pick<KeyspaceRecord, "id" | "name">[],
): Overlap[] {
  // The raw parts of all keyspaces sort before their transactional parts.
  const parts = [true, false].flatMap((raw) =>
    keyspaces.map(({ id, name }) => {
      const prefix = (raw ? "r" : "x").charCodeAt(0) * 2 ** 24 + id;
      return { listed: { id, name, raw }, start: keyOf(prefix), end: keyOf(prefix + 1) };
    }),
  );
  let first = 0;
  return starts.map((start, at) => {
    const end = starts[at + 1];
    while ((parts[first]?.end.compare(start) ?? 1) <= 0) first += 1;
    const found = parts
      .slice(first, first + listedMax + 1)
      .filter((part) => end === undefined || part.start.compare(end) < 0);
    return {
      keyspaces: found.slice(0, listedMax).map(({ listed }) => listed),
      more_keyspaces: found.length > listedMax,
    };
  });
}

function keyOf(prefix: number): Buffer {
  const key = Buffer.alloc(4);
  key.writeUInt32BE(prefix);
  return encodeBytes(key);
}
