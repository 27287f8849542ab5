// Named values, such as secrets and id sequences, each in its own record.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { settingKey } from "./keys.ts";
import type { Attempt } from "./outcome.ts";
import { decodeJson, encodeJson } from "./record-bytes.ts";

const settingVersion = 1;

/** These names are stored. features/numbers moves the sequences past the numbers of lost commits. */
export const sequences = [
  "access-token-id",
  "group-id",
  "immutable-rule-id",
  "label-id",
  "member-id",
  "preheat-instance-id",
  "preheat-policy-id",
  "project-id",
  "registry-id",
  "replication-execution-id",
  "replication-policy-id",
  "retention-policy-id",
  "robot-id",
  "role-id",
  "scanner-id",
  "user-id",
  "webhook-delivery-id",
  "webhook-policy-id",
  "webhook-target-id",
] as const;

type Sequence = (typeof sequences)[number];

/**
 * Returns null if the setting was never written. The fields are not validated: the caller wrote
 * them.
 */
export async function findSetting<Fields extends object>(
  reader: Reader,
  name: string,
): Promise<Fields | null> {
  return decodeSetting<Fields>(await reader.get(settingKey(name)));
}

export function decodeSetting<Fields extends object>(value: Uint8Array | null): Fields | null {
  return value === null ? null : decodeJson<Fields>(value, settingVersion);
}

export function putSetting(transaction: Transaction, name: string, fields: object): void {
  transaction.put(settingKey(name), encodeJson(settingVersion, fields));
}

/**
 * Call it first in a transaction that calls `nextNumber`. A retry then waits for a pessimistic lock
 * on the sequence, so that no caller fails under contention.
 */
export async function lineUpForNumber(
  transaction: Transaction,
  sequence: string,
  { isRetry }: Pick<Attempt, "isRetry">,
): Promise<void> {
  if (isRetry) await transaction.lock([settingKey(sequence)], { hot: true });
}

const numberMax = 2 ** 32 - 1;

/**
 * Returns true if a sequence can produce the number. Client input may exceed a key's four bytes.
 */
export function isSequenceNumber(number: number): boolean {
  return Number.isInteger(number) && number >= 1 && number <= numberMax;
}

/**
 * Returns the next number of a sequence, starting at 1. Concurrent callers conflict, so use it for
 * management resources and never on the push path.
 */
export async function nextNumber(transaction: Transaction, sequence: Sequence): Promise<number> {
  const number = (await lastNumber(transaction, sequence)) + 1;
  putSetting(transaction, sequence, { last: number });
  return number;
}

/** Makes sure that the sequence never returns a number that was assigned before it existed. */
export async function reserveNumber(
  transaction: Transaction,
  sequence: string,
  number: number,
): Promise<void> {
  const last = await lastNumber(transaction, sequence);
  if (last < number) putSetting(transaction, sequence, { last: number });
}

export async function lastNumber(reader: Reader, sequence: string): Promise<number> {
  return (await findSetting<{ readonly last: number }>(reader, sequence))?.last ?? 0;
}
