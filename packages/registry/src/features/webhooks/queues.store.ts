// The queue of each target: adding deliveries, and reading them and the queue's state.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { stuckMs } from "../../meta/health.ts";
import { decodeJson } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { nextNumber } from "../../meta/settings.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import type { WebhookEventType } from "../../schema/webhook.ts";
import { millisecondsOf } from "../backup/origin.store.ts";
import { findRecord, putRecord } from "../replication/records.store.ts";
import {
  backlogMax,
  burstMax,
  type Delivery,
  historyMax,
  noProgress,
  type Progress,
} from "./delivery.core.ts";
import type { Message } from "./formats.core.ts";
import {
  activeKey,
  deliveryKey,
  messageKey,
  positionKey,
  positionsRange,
  progressKey,
  tailKey,
} from "./keys.store.ts";
import type { Policy, PolicyRef, Target } from "./policy.core.ts";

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

/** Returns true if the target has been failing for longer than a restart would take. */
async function isDown(
  reader: Reader,
  queue: QueueRef,
  progress: Progress,
  nowMs: number,
): Promise<boolean> {
  if (progress.failures === 0) return false;
  const [previous, first] = await Promise.all([
    findAt(reader, queue, progress.done),
    findAt(reader, queue, progress.done + 1),
  ]);
  // A delivery that expired or was stopped is no sign of life.
  const wasAnswered =
    previous !== null && (previous.status === "Success" || previous.rejections > 0);
  return nowMs - Math.max(first?.createdMs ?? 0, wasAnswered ? previous.updatedMs : 0) >= stuckMs;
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
  const { tail, backlog, progress } = await readQueue(transaction, targetId);
  const isFull =
    backlog >= burstMax ||
    (backlog >= backlogMax && (await isDown(transaction, { policy, targetId }, progress, nowMs)));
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
    storedMs: millisecondsOf(transaction.startTs),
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

/** Yields each target's history and the front of its queue, because a burst is too long to list. */
export async function* scanDeliveries(reader: Reader, policy: Policy): AsyncGenerator<Delivery> {
  for (const { id } of policy.targets) {
    let left = historyMax + backlogMax;
    for await (const page of scanPages(oneSnapshot(reader), positionsRange(id), { limit: 1_000 })) {
      const keys = page.map(({ value }) =>
        deliveryKey(policy.id, decodeJson<{ readonly id: number }>(value, 1).id),
      );
      for (const value of await reader.getMany(keys))
        if (value !== null) yield decodeJson<Delivery>(value, 1);
      left -= page.length;
      if (left <= 0) break;
    }
  }
}

export function findMessage(reader: Reader, policy: PolicyRef, id: number) {
  return findRecord<Message>(reader, messageKey(policy.id, id));
}
