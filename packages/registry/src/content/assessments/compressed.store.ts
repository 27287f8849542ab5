// Large JSON records: layer indexes and the findings of external scanners. They are compressed, so
// that one transaction can write even the largest.

import { promisify } from "node:util";
import { deflateRaw, deflateRawSync, inflateRawSync } from "node:zlib";
import { errorMessage, IoError } from "@sampan/env";
import { ScanError } from "@sampan/scanner/model";
import { decodeJson, encodeJson, type ValueFormat } from "../../base/index.ts";

const recordVersion = 1;
const mebibyte = 1024 * 1024;
const jsonBytesMax = 64 * mebibyte;
/** Below `transactionBytesMax`, with space for the transaction's other writes. */
const storedBytesMax = 3 * mebibyte;

/** Throws `ScanError` if the record is too large. `what` names it in the message. */
export async function encodeCompressed(fields: object, what: string): Promise<Uint8Array> {
  const json = encodeJson(recordVersion, fields);
  const stored = json.length > jsonBytesMax ? null : await promisify(deflateRaw)(json);
  if (stored !== null && stored.length <= storedBytesMax) return stored;
  const limits = `${jsonBytesMax / mebibyte} MiB, or ${storedBytesMax / mebibyte} MiB compressed`;
  throw new ScanError(`${what} is too large to store: the limit is ${limits}`);
}

export function decodeCompressed<Fields extends object>(
  stored: Uint8Array,
): { readonly fields: Fields; readonly jsonBytes: number } {
  const json = deflated.decode(stored);
  return { fields: decodeJson<Fields>(json, recordVersion), jsonBytes: json.length };
}

/** Encoding blocks the process, so large values are deflated asynchronously instead. */
export const deflated: ValueFormat<Uint8Array> = {
  encode: (content) => deflateRawSync(content),
  decode(stored) {
    try {
      return inflateRawSync(stored, { maxOutputLength: jsonBytesMax });
    } catch (error) {
      throw new IoError("corrupt", `cannot decompress a record: ${errorMessage(error)}`);
    }
  },
};

export function compressed<Fields extends object>(): ValueFormat<Fields> {
  return {
    encode: (fields) => deflated.encode(encodeJson(recordVersion, fields)),
    decode: (stored) => decodeCompressed<Fields>(stored).fields,
  };
}
