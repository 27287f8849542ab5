// The record of a pull count or a pull time: version ‖ number:varint.

import type { Transaction } from "@sampan/kv/txn";
import { RecordReader, RecordWriter, readable } from "../../meta/record-bytes.ts";

const pullsVersion = 1;

export function putNumber(transaction: Transaction, key: Uint8Array, value: number): void {
  const writer = new RecordWriter(pullsVersion);
  writer.varint(value);
  transaction.put(key, writer.finish());
}

export function decodeNumber(value: Uint8Array | null): number {
  return readable(value, parseNumber) ?? 0;
}

export function parseNumber(value: Uint8Array): number {
  return new RecordReader(value, pullsVersion).varint();
}
