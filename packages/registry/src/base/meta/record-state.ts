// The deletion state of a record. Deletion has two phases: the record is condemned first, and is
// deleted only after a wait longer than any transaction can last and a second check. A transaction
// that references a condemned record meanwhile rewrites it as live, which conflicts with the
// deletion.
//
//   live        00
//   condemned   01 ‖ u64, the start timestamp of the transaction that condemned it
//   unused      02 ‖ u64, likewise. Only for blob links that no manifest references. A new manifest
//               may still use such a link, unlike one that a client deleted.
//
// The timestamp distinguishes one condemnation from the next. It does not give its age, because a
// store's time may lag behind the clock. The waiting process measures the wait on its monotonic
// clock.

import type { Timestamp } from "@sampan/kv/txn";
import type { RecordReader, RecordWriter } from "./record-bytes.ts";

export type RecordState =
  { readonly type: "live" } | { readonly type: "condemned" | "unused"; readonly atTs: Timestamp };

const stateNumbers = { live: 0, condemned: 1, unused: 2 } as const;

export const live: RecordState = { type: "live" };

export function writeState(writer: RecordWriter, state: RecordState): void {
  writer.u8(stateNumbers[state.type]);
  if (state.type !== "live") writer.u64(state.atTs);
}

export function readState(reader: RecordReader): RecordState {
  const number = reader.u8();
  if (number === stateNumbers.live) return live;
  return { type: number === stateNumbers.unused ? "unused" : "condemned", atTs: reader.u64() };
}
