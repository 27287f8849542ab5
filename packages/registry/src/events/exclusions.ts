// Excludes events from the audit log. Consumers need every event, so an excluded one still enters
// the event log, with a mark and without index entries, until all of them have read it.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { findSetting, putSetting } from "../meta/settings.ts";
import { eventTypeOf } from "./audit-terms.ts";
import type { OutboxEvent } from "./event.ts";

const exclusionsSetting = "audit-exclusions";
const listingSetting = "audit-listing";

/** The configuration items that exclude events. A change to them is never excluded. */
export const exclusionItems = ["disabled_audit_log_event_types", "skip_audit_log_database"];

export interface Exclusions {
  readonly disabledTypes: readonly string[];
  readonly isForwardOnly: boolean;
  /** Earlier events, which may still be in the outbox, are not excluded. */
  readonly sinceMs: number;
}

export function putExclusions(transaction: Transaction, exclusions: Exclusions): void {
  putSetting(transaction, exclusionsSetting, exclusions);
}

/** Returns null if no exclusions were ever set. */
export function findExclusions(reader: Reader): Promise<Exclusions | null> {
  return findSetting<Exclusions>(reader, exclusionsSetting);
}

/** Call it before marking the events from `seq` on. */
export async function startListing(transaction: Transaction, seq: number): Promise<void> {
  if ((await findListingStart(transaction)) === null)
    putSetting(transaction, listingSetting, { seq });
}

/**
 * Returns the first event that may be excluded, or null. From there on, the audit log consists of
 * the events that are indexed under `listedTerm`.
 */
export async function findListingStart(reader: Reader): Promise<number | null> {
  return (await findSetting<{ readonly seq: number }>(reader, listingSetting))?.seq ?? null;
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
