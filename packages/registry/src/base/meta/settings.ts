// The sequences that give out IDs.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { text } from "./key-formats.ts";
import type { Attempt } from "./outcome.ts";
import { json, table } from "./table.ts";

/** These names are stored. recovery/numbers moves the sequences past the numbers of lost commits. */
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

/** The keys are beside those of `setting`, whose longer prefixes set them apart. */
export const lastNumbers = table({
  prefix: "Ss",
  key: text,
  value: json<{ readonly last: number }>(),
  name: "the sequence",
  // The lost number is unknown, and deleted objects had numbers too. So the sequence continues far above
  // what installations reach, and a later repair continues above that.
  repair: ({ nowMs }) => ({
    last: 100_000_000 + Math.max(0, Math.floor((nowMs - Date.UTC(2026, 0)) / 1_000)),
  }),
});

/**
 * Call it first in a transaction that calls `nextNumber`. A retry then waits for a pessimistic lock
 * on the sequence, so that no caller fails under contention.
 */
export async function lineUpForNumber(
  transaction: Transaction,
  sequence: string,
  { isRetry }: Pick<Attempt, "isRetry">,
): Promise<void> {
  if (isRetry) await transaction.lock([lastNumbers.key(sequence)], { hot: true });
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
  lastNumbers.put(transaction, sequence, { last: number });
  return number;
}

/** Makes sure that the sequence never returns a number that was assigned before it existed. */
export async function reserveNumber(
  transaction: Transaction,
  sequence: string,
  number: number,
): Promise<void> {
  const last = await lastNumber(transaction, sequence);
  if (last < number) lastNumbers.put(transaction, sequence, { last: number });
}

export async function lastNumber(reader: Reader, sequence: string): Promise<number> {
  return (await lastNumbers.get(reader, sequence))?.last ?? 0;
}
