// What the replacements of damaged records share.

import { errorCode } from "@sampan/env";
import type { Entry, Key, Reader, Transaction } from "@sampan/kv/txn";
import { under } from "../../meta/keys.ts";
import { decodeJson, readable } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";

const pageRecords = 1_000;

export interface Salvage {
  /** Returns a hash that matches no password or secret. */
  unusableHash(): string;
  readonly transaction: Transaction;
  readonly actor: string;
  readonly nowMs: number;
}

const decode = (value: Uint8Array) =>
  decodeJson<Readonly<Record<string, unknown>>>(value, Number.POSITIVE_INFINITY);

/** A record of a newer release is not damaged, and must never be replaced. */
export function isDamaged(value: Uint8Array | null): boolean {
  try {
    if (value !== null) decode(value);
    return false;
  } catch (error) {
    if (errorCode(error) !== "corrupt") throw error;
    return true;
  }
}

export async function isDamagedAt(reader: Reader, key: Key): Promise<boolean> {
  return isDamaged(await reader.get(key));
}

/** Searches an index backwards, which needs a scan. Only a damaged record is worth that. */
export async function findEntry(
  reader: Reader,
  prefix: string,
  matches: (entry: Entry) => boolean,
): Promise<Entry | null> {
  for await (const page of scanPages(oneSnapshot(reader), under(prefix), { limit: pageRecords })) {
    const found = page.find(matches);
    if (found !== undefined) return found;
  }
  return null;
}

export const hasField =
  (name: string, wanted: string | number) =>
  ({ value }: Entry): boolean =>
    readable(value, decode)?.[name] === wanted;

/** Returns the times of a record that this transaction creates. */
export function stampsOf({ transaction, nowMs }: Salvage) {
  return { createdMs: nowMs, updatedMs: nowMs, birthTs: String(transaction.startTs) };
}
