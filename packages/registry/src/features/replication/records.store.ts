// Reads and writes the JSON records of replication.

import { errorCode } from "@sampan/env";
import type { Key, Range, Reader, Transaction } from "@sampan/kv/txn";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";

/** Only a policy that 0.2.0 would misread has version 2, so that 0.2.0 refuses to run it. */
const recordVersion = 2;
const pageRecords = 1_000;

export async function findRecord<Value extends object>(
  reader: Reader,
  key: Key,
): Promise<Value | null> {
  const value = await reader.get(key);
  return value === null ? null : decodeJson<Value>(value, recordVersion);
}

export function putRecord(
  transaction: Transaction,
  key: Key,
  record: object,
  version: 1 | 2 = 1,
): void {
  transaction.put(key, encodeJson(version, record));
}

/** Yields the records in key order, reading one page at a time. */
interface ScanOptions {
  readonly versionMax?: number;
  /** A record of a newer release still throws, so that the work is left to that release. */
  readonly skipsDamaged?: boolean;
}

export async function* scanRecords<Value extends object>(
  reader: Reader,
  range: Range,
  { versionMax = recordVersion, skipsDamaged = false }: ScanOptions = {},
): AsyncGenerator<Value> {
  for await (const entries of scanPages(oneSnapshot(reader), range, { limit: pageRecords })) {
    for (const { value } of entries) {
      try {
        yield decodeJson<Value>(value, versionMax);
      } catch (error) {
        if (!skipsDamaged || errorCode(error) !== "corrupt") throw error;
      }
    }
  }
}

export async function listRecords<Value extends object>(
  reader: Reader,
  range: Range,
  options?: ScanOptions,
): Promise<Value[]> {
  const records: Value[] = [];
  for await (const record of scanRecords<Value>(reader, range, options)) records.push(record);
  return records;
}

/** Deletes one page of the range. Returns true if more may remain. */
export async function deletePage(transaction: Transaction, range: Range): Promise<boolean> {
  const entries = await transaction.scan(range, { limit: pageRecords, keysOnly: true });
  for (const { key } of entries) transaction.delete(key);
  return entries.length === pageRecords;
}
