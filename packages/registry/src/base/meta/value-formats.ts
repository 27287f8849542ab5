// Binary formats that the values of several tables share.

import { RecordReader, RecordWriter } from "./record-bytes.ts";
import type { ValueFormat } from "./table.ts";

/** The version 1, and then a whole number. */
export const varint: ValueFormat<number> = {
  encode(value) {
    const writer = new RecordWriter(1);
    writer.varint(value);
    return writer.finish();
  },
  decode: (bytes) => new RecordReader(bytes, 1).varint(),
};

const [unset, set] = [Uint8Array.of(0), Uint8Array.of(1)];

/** One byte. Anything other than 1, also an empty value, reads as false. */
export const flag: ValueFormat<boolean> = {
  encode: (value) => (value ? set : unset),
  decode: (bytes) => bytes[0] === 1,
};

/** For a record whose readers check the bytes themselves. */
export const raw: ValueFormat<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes };

/** UTF-8 without a version, so any bytes are readable. */
export const plainText: ValueFormat<string> = {
  encode: (text) => Buffer.from(text, "utf8"),
  decode: (bytes) => Buffer.from(bytes).toString("utf8"),
};
