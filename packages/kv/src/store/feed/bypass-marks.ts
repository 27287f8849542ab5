// The stored marks of changes without a transaction (bypasses.ts).
//
//   01 6e | timestamp (u64)        a bypass; the value is `afterTs` (u64), or empty for 0
//   01 6e | timestamp (u64) | 01   a range deletion that is recorded in PD
//   01 6d | undated (u64) | 01     the same, until it is dated
//
// A single node that is rolled back to 0.5.0 takes the second for a bypass. It could not date the third.

import {
  encodeTimestamp,
  readTimestamp,
  type Timestamp,
  timestampBytes,
  timestampMax,
} from "../../core/index.ts";
import type { Engine, EngineSnapshot, WriteBatch } from "../../engine/engine.ts";

export const markKinds = ["recorded", "bypass"] as const;
export type MarkKind = (typeof markKinds)[number];

export interface Mark {
  /** It is from after the change. */
  readonly timestamp: Timestamp;
  /** The change came after this timestamp and has left the commits up to it. It is 0 if none is known. */
  readonly afterTs: Timestamp;
}

const bounds = { lower: Buffer.of(0x01, 0x6d), upper: Buffer.of(0x01, 0x6f) };
const recordedSuffix = 1;
const prefixBytes = 2;

/** The timestamp of a mark that the store has yet to date. */
export const undated = timestampMax;

/** Returns the marks in ascending order. */
export async function readMarks(
  engine: Engine,
  kind: MarkKind,
  snapshot: EngineSnapshot | null,
): Promise<Mark[]> {
  const rows = engine.iterate("raft", { ...bounds, reverse: false, snapshot });
  const marks: Mark[] = [];
  try {
    while (await rows.next()) {
      if (!isMarkKey(rows.key, kind)) continue;
      const afterTs = rows.value.length === timestampBytes ? readTimestamp(rows.value, 0) : 0n;
      marks.push({ timestamp: timestampOfMark(rows.key), afterTs });
    }
  } finally {
    rows.close();
  }
  return marks.sort((a, b) => Number(a.timestamp - b.timestamp));
}

/** Every batch that changes what transactional reads see, other than by a commit, must end with a mark. */
export function putMark(
  batch: WriteBatch,
  kind: MarkKind,
  { timestamp, afterTs }: Mark = { timestamp: undated, afterTs: 0n },
): void {
  batch.put(
    "raft",
    markKey(kind, timestamp),
    afterTs === 0n ? Buffer.alloc(0) : encodeTimestamp(afterTs),
  );
}

/**
 * Marks a batch that only adds versions, with a timestamp from before it. That travels as the deletion of a
 * key which never exists, so it leaves no row behind on a store of any release.
 */
export function putImportMark(batch: WriteBatch, afterTs: Timestamp): void {
  batch.delete("raft", Buffer.concat([markKey("bypass", afterTs), Buffer.of(0)]));
  putMark(batch, "bypass");
}

export function deleteMark(batch: WriteBatch, kind: MarkKind, timestamp: Timestamp): void {
  batch.delete("raft", markKey(kind, timestamp));
}

/** In an encoded batch, the length of the empty value follows the key. */
const bypassTail = Buffer.concat([markKey("bypass", undated), Buffer.of(0)]);

/** True for the encoded batch of an import or a restore, and rarely for another. */
export function endsWithBypass(encoded: Uint8Array): boolean {
  const start = encoded.length - bypassTail.length;
  return encoded[start] === bypassTail[0] && bypassTail.compare(encoded, start) === 0;
}

export function isMarkKey(key: Buffer, kind: MarkKind): boolean {
  if (key[0] !== 0x01 || (key[1] !== 0x6d && key[1] !== 0x6e)) return false;
  return kind === (key[prefixBytes + timestampBytes] === recordedSuffix ? "recorded" : "bypass");
}

export function timestampOfMark(key: Buffer): Timestamp {
  return readTimestamp(key, prefixBytes);
}

function markKey(kind: MarkKind, timestamp: Timestamp): Buffer {
  const time = encodeTimestamp(timestamp);
  if (kind === "bypass") return Buffer.of(0x01, 0x6e, ...time);
  return Buffer.of(0x01, timestamp === undated ? 0x6d : 0x6e, ...time, recordedSuffix);
}
