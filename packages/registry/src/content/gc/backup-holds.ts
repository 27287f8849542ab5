// The holds of running backups. While one exists, deleting a blob frees no space.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { json, millisecondsOf, table, text } from "../../base/index.ts";

export const holdsMax = 16;

export const holdLifeMs = 120_000;

interface HoldRecord {
  /** The start timestamp of the transaction that created it, in decimal. */
  readonly sinceTs: string;
  /** By the store's clock, which all registries share. */
  readonly expiresMs: number;
}

export interface Hold extends HoldRecord {
  readonly id: string;
}

export const backupHolds = table({
  prefix: ["backup", 1],
  key: text,
  value: json<HoldRecord>(),
  name: "the hold of the backup",
  // It holds back every deletion until its backup ends or it expires.
  repair: ({ transaction }) => holdFrom(transaction, "0"),
});

export function holdFrom(transaction: Transaction, sinceTs: string): HoldRecord {
  return { sinceTs, expiresMs: millisecondsOf(transaction.startTs) + holdLifeMs };
}

export async function listHolds(reader: Reader): Promise<Hold[]> {
  const rows = await backupHolds.scan(reader, backupHolds.range(), { limit: holdsMax });
  return rows.map(({ id, value }) => ({ id, ...value }));
}
