// The actor of a job operation, and the audit event that is written in the same transaction.

import type { Transaction } from "@sampan/kv/txn";
import { createOutbox } from "./outbox.ts";

export interface Actor {
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export interface JobEvent {
  readonly resource: "job" | "schedule";
  readonly operation: "create" | "update" | "delete";
  readonly verb?: "stop" | "pause" | "resume";
  /** The vendor type or queue name, such as GARBAGE_COLLECTION. */
  readonly name: string;
}

export function emitJobEvent(
  transaction: Transaction,
  { actor, nowMs }: Actor,
  event: JobEvent,
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", ...event, project: null });
}

/** The user name of the cache's writes and evictions in the audit log. */
export const proxyCacheActor = "proxy-cache";
