// Reads and moves all counters whose numbers are seen outside the store.

import type { Reader, Transaction } from "@sampan/kv/txn";
import {
  lastNumber,
  readHead,
  readNextNumbers,
  reserveNumber,
  sequences,
  skipEvents,
  takeNumbers,
} from "../../base/index.ts";
import type { Numbers } from "./numbers.core.ts";

/** Members and scanners take no numbers from their sequences. */
const counting = sequences.filter((name) => name !== "member-id" && name !== "scanner-id");

export async function readNumbers(reader: Reader): Promise<Numbers> {
  const [head, jobs, named] = await Promise.all([
    readHead(reader),
    readNextNumbers(reader),
    Promise.all(counting.map(async (name) => [name, await lastNumber(reader, name)] as const)),
  ]);
  const ofJobs = Object.entries(jobs).map(([name, next]) => [name, next - 1] as const);
  return { events: head.seq, ...Object.fromEntries([...ofJobs, ...named]) };
}

/** `stored` is what the transaction has read. */
export async function raiseNumbers(
  transaction: Transaction,
  stored: Numbers,
  raised: Numbers,
): Promise<void> {
  const step = (name: string) => (raised[name] ?? 0) - (stored[name] ?? 0);
  await Promise.all([
    skipEvents(transaction, step("events")),
    takeNumbers(transaction, {
      executions: step("executions"),
      tasks: step("tasks"),
      schedules: step("schedules"),
    }),
    ...counting.map((name) => reserveNumber(transaction, name, raised[name] ?? 0)),
  ]);
}
