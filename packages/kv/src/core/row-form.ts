// Tells by its form whether a stored row can belong to a transaction.

import { decodeDataKey, decodeVersionKey } from "./data-key.ts";
import { decodeLock } from "./lock-record.ts";
import type { KeyMode } from "./region/region-key.ts";
import { decodeWrite } from "./write-record.ts";

/** `record` is the value of a row in `lock` or `write`, or null to judge by the key alone. */
export function formOfRow(family: string, key: Buffer, record: Buffer | null): KeyMode | "either" {
  if (!(family === "lock" ? decodeDataKey(key) : decodeVersionKey(key)).ok) return "raw";
  if (record === null) return "either";
  return (family === "lock" ? decodeLock(record) : decodeWrite(record)).ok
    ? "transactional"
    : "raw";
}
