// Tells by its form whether a stored row can belong to a transaction.

import { decodeDataKey, decodeVersionKey } from "./data-key.ts";
import { decodeLock, encodeLock } from "./lock-record.ts";
import type { KeyMode } from "./region/region-key.ts";
import { decodeWrite, encodeWrite } from "./write-record.ts";

/** Every timestamp from PD is above this. Short texts such as "DE" parse as records with tiny ones. */
const startTsMin = 2n ** 32n;

/** `record` is the value of a row in `lock` or `write`, or null to judge by the key alone. */
export function formOfRow(family: string, key: Buffer, record: Buffer | null): KeyMode | "either" {
  if (!(family === "lock" ? decodeDataKey(key) : decodeVersionKey(key)).ok) return "raw";
  if (record === null) return "either";
  return (family === "lock" ? decodeLock(record) : decodeWrite(record)).ok
    ? "transactional"
    : "raw";
}

/**
 * Returns true if neither the key nor the value of a row in `lock` or `write` is a transaction's. If
 * one of them is, the row may be a damaged record, which no read may skip.
 */
export function isRawRow(family: string, key: Buffer, value: Buffer): boolean {
  if (formOfRow(family, key, null) !== "raw") return false;
  // The decoders ignore all that follows an unknown tag, so many values decode by chance.
  const isRecord = ({ startTs }: { startTs: bigint }, encoded: Uint8Array) =>
    startTs >= startTsMin && encoded.length === value.length;
  if (family === "lock") {
    const lock = decodeLock(value);
    return !(lock.ok && isRecord(lock.value, encodeLock(lock.value)));
  }
  const write = decodeWrite(value);
  return !(write.ok && isRecord(write.value, encodeWrite(write.value)));
}
