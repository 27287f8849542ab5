// The queue of each target: adding deliveries, and reading them and the queue's state.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { nextNumber } from "../../meta/settings.ts";
import type { WebhookEventType } from "../../schema/webhook.ts";
import { findRecord, putRecord } from "../replication/records.store.ts";
import { backlogMax, type Delivery, noProgress, type Progress } from "./delivery.core.ts";
import type { Message } from "./formats.core.ts";
import {
  activeKey,
  deliveryKey,
  messageKey,
  positionKey,
  progressKey,
  tailKey,
} from "./keys.store.ts";
import type { PolicyRef, Target } from "./policy.core.ts";

export interface QueueRef {
  readonly policy: PolicyRef;
  readonly targetId: number;
}

export interface Tail {
  /** The position of the newest delivery. */
  readonly last: number;
  /** The events that found the backlog full. */
  readonly dropped: number;
  /** When the last of them was dropped. */
  readonly droppedMs?: number | undefined;
  /** When each type of event last occurred. */
  readonly triggeredMs: Readonly<Partial<Record<WebhookEventType, number>>>;
}

export async function readProgress(reader: Reader, targetId: number): Promise<Progress> {
  return (await findRecord<Progress>(reader, progressKey(targetId))) ?? noProgress;
}

export async function readQueue(reader: Reader, targetId: number) {
  const [stored, progress] = await Promise.all([
    findRecord<Tail>(reader, tailKey(targetId)),
    readProgress(reader, targetId),
  ]);
  const tail: Tail = stored ?? { last: 0, dropped: 0, triggeredMs: {} };
  return { tail, progress, backlog: tail.last - progress.done };
}

/**
 * Asks for a sender. Every transaction that adds to a queue, changes its target or declares it idle
 * writes this key, so they conflict with each other.
 */
function activate(transaction: Transaction, { policy, targetId }: QueueRef): void {
  const { id, projectId } = policy;
  putRecord(transaction, activeKey(targetId), { policy: { id, projectId }, targetId });
}

/** Ends the queue's backoff. */
export async function retryNow(transaction: Transaction, queue: QueueRef): Promise<void> {
  const progress = await readProgress(transaction, queue.targetId);
  const fresh = { ...progress, dueMs: 0, failures: 0, isRejecting: false };
  putRecord(transaction, progressKey(queue.targetId), fresh);
  activate(transaction, queue);
}

/** Returns the new delivery's id, or null if the backlog is full. */
export async function enqueue(
  transaction: Transaction,
  { policy, target }: { readonly policy: PolicyRef; readonly target: Target },
  message: Message,
  { trigger, nowMs }: { readonly trigger: Delivery["trigger"]; readonly nowMs: number },
): Promise<number | null> {
  const { id: targetId, address, format } = target;
  const eventType = message.payload.type;
  const { tail, backlog } = await readQueue(transaction, targetId);
  const isFull = backlog >= backlogMax;
  if (isFull && trigger === "MANUAL") return null;
  const position = tail.last + 1;
  putRecord(transaction, tailKey(targetId), {
    last: isFull ? tail.last : position,
    dropped: tail.dropped + (isFull ? 1 : 0),
    droppedMs: isFull ? nowMs : tail.droppedMs,
    triggeredMs: { ...tail.triggeredMs, ...(trigger === "EVENT" && { [eventType]: nowMs }) },
  } satisfies Tail);
  activate(transaction, { policy, targetId });
  if (isFull) return null;
  const id = await nextNumber(transaction, "webhook-delivery-id");
  putRecord(transaction, positionKey(targetId, position), { id });
  putRecord(transaction, messageKey(policy.id, id), message);
  putDelivery(transaction, policy, {
    id,
    targetId,
    position,
    eventType,
    trigger,
    address,
    format,
    status: "Pending",
    message: "",
    attempts: 0,
    rejections: 0,
    log: [],
    createdMs: nowMs,
    updatedMs: nowMs,
  });
  return id;
}

export function putDelivery(transaction: Transaction, policy: PolicyRef, delivery: Delivery): void {
  putRecord(transaction, deliveryKey(policy.id, delivery.id), delivery);
}

export async function findDelivery(
  reader: Reader,
  policy: PolicyRef,
  id: number,
): Promise<Delivery | null> {
  if (!Number.isSafeInteger(id) || id < 1) return null;
  return await findRecord<Delivery>(reader, deliveryKey(policy.id, id));
}

export async function findAt(
  reader: Reader,
  queue: QueueRef,
  position: number,
): Promise<Delivery | null> {
  const key = positionKey(queue.targetId, position);
  const entry = await findRecord<{ readonly id: number }>(reader, key);
  return entry === null ? null : await findDelivery(reader, queue.policy, entry.id);
}

export function findMessage(reader: Reader, policy: PolicyRef, id: number) {
  return findRecord<Message>(reader, messageKey(policy.id, id));
}
