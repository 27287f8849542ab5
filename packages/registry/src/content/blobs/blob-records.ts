// The record of a blob, which all repositories share.
//
//   version ‖ state ‖ size:varint ‖ location:text [‖ 01 if damaged]

import {
  type BlobLocation,
  digest,
  RecordReader,
  type RecordState,
  RecordWriter,
  readState,
  table,
  writeState,
} from "../../base/index.ts";
import { namedByUsers, pushOrDelete } from "../references.ts";

const blobVersion = 1;
/** An optional last byte needs no new version: a reader that does not know it ignores it. */
const damagedByte = 1;

export interface BlobRecord {
  readonly state: RecordState;
  readonly bytes: number;
  readonly location: BlobLocation;
  /** The bytes at the location were found to be missing, wrong or unreadable. */
  readonly isDamaged?: boolean;
}

export const blobRecords = table({
  prefix: "Sb",
  key: digest,
  value: { encode: encodeBlob, decode: decodeBlob },
  name: namedByUsers("a blob of", "blob"),
  repair: pushOrDelete,
});

function encodeBlob(record: BlobRecord): Uint8Array {
  const writer = new RecordWriter(blobVersion);
  writeState(writer, record.state);
  writer.varint(record.bytes);
  writer.text(record.location);
  if (record.isDamaged === true) writer.u8(damagedByte);
  return writer.finish();
}

/** Hot path. */
function decodeBlob(bytes: Uint8Array): BlobRecord {
  const reader = new RecordReader(bytes, blobVersion);
  const state = readState(reader);
  const size = reader.varint();
  const record = { state, bytes: size, location: reader.text() as BlobLocation };
  return reader.done ? record : { ...record, isDamaged: reader.u8() === damagedByte };
}
