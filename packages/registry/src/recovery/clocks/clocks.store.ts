// The record through which registries compare their clocks, and hand their history to the next run.

import {
  type ClockHistory,
  type Correction,
  earliestTimeMs,
  isClockHistory,
  isFuture,
  newHistory,
  withoutUnconfirmed,
} from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import { adminId, findUserById } from "../../access/index.ts";
import { ignoreUnreadable, json, readEvents, readHead, single, table } from "../../base/index.ts";

/** Beyond this, the oldest readings are dropped. */
const readingsMax = 64;

export interface Reading extends Omit<ClockHistory, "corrections"> {
  readonly instance: string;
  /** The name of that instance, for people. */
  readonly name: string;
}

export interface ClocksRecord {
  /** The latest of each registry, in the order of their commits. */
  readonly readings: readonly Reading[];
  /** A stored time does not say who wrote it, so these apply to all registries. */
  readonly corrections: readonly Correction[];
}

export const clockReadings = table({
  prefix: ["clocks", 1],
  key: single,
  value: json<ClocksRecord>(),
  name: "the clocks of the registries",
  // The next reading replaces it.
  ifDamaged: "absent",
  repair: "delete",
});

export async function readClocks(reader: Reader): Promise<ClocksRecord> {
  const record = await clockReadings.get(reader, null);
  return record !== null && isValid(record) ? record : { readings: [], corrections: [] };
}

function isValid({ readings, corrections }: ClocksRecord): boolean {
  if (!Array.isArray(readings) || readings.length === 0) return false;
  return readings.every((reading) => isClockHistory({ ...reading, corrections }));
}

export function putClocks(transaction: Transaction, { readings, corrections }: ClocksRecord): void {
  clockReadings.put(transaction, null, { readings: readings.slice(-readingsMax), corrections });
}

/** Every registry drops a correction that the record no longer has. */
export async function dropUnconfirmed(transaction: Transaction): Promise<void> {
  const record = await readClocks(transaction);
  const corrections = withoutUnconfirmed(record.corrections);
  if (corrections.length < record.corrections.length)
    putClocks(transaction, { ...record, corrections });
}

/** For a store without a record: it was in use until its last event. Returns null if it is new. */
export async function estimateHistory(reader: Reader): Promise<ClockHistory | null> {
  const head = await readHead(reader).catch(ignoreUnreadable);
  if (head?.seq === 0) return null;
  const page =
    head && (await readEvents(reader, { after: head.seq - 1, limit: 1 }).catch(ignoreUnreadable));
  const lastMs = page?.events[0]?.occurredMs;
  if (lastMs === undefined) return newHistory(earliestTimeMs);
  const installedMs = (await findUserById(reader, adminId).catch(ignoreUnreadable))?.createdMs ?? 0;
  if (!isFuture(installedMs, Math.max(lastMs, earliestTimeMs))) return newHistory(lastMs);
  // The event predates the installation, so the clock went back, by an unknown amount.
  const stepBack = { startMs: earliestTimeMs, endMs: installedMs, atMs: earliestTimeMs };
  return { ...newHistory(lastMs), corrections: [stepBack] };
}
