// Excludes events from the audit log. Consumers need every event, so an excluded one still enters
// the event log, with a mark and without index entries, until all of them have read it.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { setting } from "../meta/table.ts";
import { eventTypeOf } from "./audit-terms.ts";
import type { OutboxEvent } from "./event.ts";
import { eventTermRows, listedTerm } from "./tables.ts";

/** The configuration items that exclude events. A change to them is never excluded. */
export const exclusionItems = ["disabled_audit_log_event_types", "skip_audit_log_database"];

export interface Exclusions {
  readonly disabledTypes: readonly string[];
  readonly isForwardOnly: boolean;
  /** Earlier events, which may still be in the outbox, are not excluded. */
  readonly sinceMs: number;
}

/** It is absent if no exclusions were ever set. */
export const auditExclusions = setting<Exclusions>("audit-exclusions", {
  name: "the exclusions from the audit log",
  // Until the configuration is saved again, the audit log keeps every event.
  repair: ({ nowMs }) => ({ disabledTypes: [], isForwardOnly: false, sinceMs: nowMs }),
});

export const listingStart = setting<{ readonly seq: number }>("audit-listing", {
  name: "the first event that may be excluded from the audit log",
  async repair({ transaction }) {
    const range = eventTermRows.range(listedTerm);
    const [oldest] = await eventTermRows.scanIds(transaction, range, { limit: 1, reverse: true });
    return oldest === undefined ? null : { seq: oldest.seq };
  },
});

/** Call it before marking the events from `seq` on. */
export async function startListing(transaction: Transaction, seq: number): Promise<void> {
  if ((await findListingStart(transaction)) === null) listingStart.put(transaction, null, { seq });
}

/**
 * Returns the first event that may be excluded, or null. From there on, the audit log consists of
 * the events that are indexed under `listedTerm`.
 */
export async function findListingStart(reader: Reader): Promise<number | null> {
  return (await listingStart.get(reader, null))?.seq ?? null;
}

export function markEvent(event: OutboxEvent, exclusions: Exclusions): OutboxEvent {
  const isOwnChange =
    event.type === "managed" &&
    event.resource === "configuration" &&
    exclusionItems.some((item) => event.name.includes(item));
  if (isOwnChange || event.occurredMs < exclusions.sinceMs) return { ...event, audit: "listed" };
  if (exclusions.disabledTypes.includes(eventTypeOf(event))) return { ...event, audit: "disabled" };
  return { ...event, audit: exclusions.isForwardOnly ? "forward-only" : "listed" };
}

export function isExcluded({ audit = "listed" }: OutboxEvent): boolean {
  return audit !== "listed";
}
