// The transactional outbox. A change writes its event in the same transaction, so both are stored
// or neither is. Rows are keyed by the transaction's start timestamp, so changes never conflict
// here. The sequencer orders the rows later.

import type { Transaction } from "@sampan/kv/txn";
import type { EventBody, OutboxEvent } from "./event.ts";
import { outboxRows } from "./tables.ts";

export interface Outbox {
  add(event: EventBody): void;
}

/** The number of rows that each transaction has written, so that it can use several outboxes. */
const rowCounts = new WeakMap<Transaction, number>();

/** `occurredMs` is wall-clock time. */
export function createOutbox(
  transaction: Transaction,
  origin: Pick<OutboxEvent, "actor" | "occurredMs" | "source">,
): Outbox {
  return {
    add(event) {
      const { occurredMs, actor, source } = origin;
      putRow(transaction, { ...event, occurredMs, actor, source });
    },
  };
}

/** Adds events of several actors. */
export function addEvents(transaction: Transaction, events: readonly OutboxEvent[]): void {
  for (const event of events) putRow(transaction, event);
}

function putRow(transaction: Transaction, event: OutboxEvent): void {
  const n = rowCounts.get(transaction) ?? 0;
  rowCounts.set(transaction, n + 1);
  outboxRows.put(transaction, { startTs: transaction.startTs, n }, event);
}
