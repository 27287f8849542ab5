// The records that a blob pull reads: the blob, shared by all repositories, and a repository's
// link.
//
//   blob        version ‖ state ‖ size:varint ‖ location:text [‖ 01 if damaged]
//   blob link   version ‖ state ‖ linkedMs:varint

import type { BlobLocation } from "../../blobs/blobs.ts";
import { RecordReader, RecordWriter } from "../../meta/record-bytes.ts";
import type { RecordState } from "../../meta/record-state.ts";
import { readState, writeState } from "../../meta/record-state.ts";

const blobVersion = 1;
const blobLinkVersion = 1;
/** An optional last byte needs no new version: a reader that does not know it ignores it. */
const damagedByte = 1;

export interface BlobRecord {
  readonly state: RecordState;
  readonly bytes: number;
  readonly location: BlobLocation;
  /** The bytes at the location were found to be missing, wrong or unreadable. */
  readonly isDamaged?: boolean;
}

export interface BlobLinkRecord {
  readonly state: RecordState;
  readonly linkedMs: number;
}

export function encodeBlob(record: BlobRecord): Uint8Array {
  const writer = new RecordWriter(blobVersion);
  writeState(writer, record.state);
  writer.varint(record.bytes);
  writer.text(record.location);
  if (record.isDamaged === true) writer.u8(damagedByte);
  return writer.finish();
}

/** Hot path. */
export function decodeBlob(bytes: Uint8Array): BlobRecord {
  const reader = new RecordReader(bytes, blobVersion);
  const state = readState(reader);
  const size = reader.varint();
  const record = { state, bytes: size, location: reader.text() as BlobLocation };
  return reader.done ? record : { ...record, isDamaged: reader.u8() === damagedByte };
}

export function encodeBlobLink(record: BlobLinkRecord): Uint8Array {
  const writer = new RecordWriter(blobLinkVersion);
  writeState(writer, record.state);
  writer.varint(record.linkedMs);
  return writer.finish();
}

/** Hot path. */
export function decodeBlobLink(bytes: Uint8Array): BlobLinkRecord {
  const reader = new RecordReader(bytes, blobLinkVersion);
  return { state: readState(reader), linkedMs: reader.varint() };
}
