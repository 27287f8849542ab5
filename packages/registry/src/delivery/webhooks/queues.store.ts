// The queue of each target: adding deliveries, and reading them and the queue's state.

import { errorCode } from "@sampan/env";
import { type Reader, type Snapshot, scanLimitMax, type Transaction } from "@sampan/kv/txn";
import {
  fields,
  findRow,
  json,
  millisecondsOf,
  nextNumber,
  oneSnapshot,
  type Repair,
  rising,
  stuckMs,
  table,
  u32,
  type WebhookEventType,
} from "../../base/index.ts";
import {
  backlogMax,
  burstMax,
  type Delivery,
  historyMax,
  noProgress,
  type Progress,
} from "./delivery.core.ts";
import type { Message } from "./formats.core.ts";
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

/** The end of each target's queue. It is written when deliveries are added. */
export const queueTails = table({
  prefix: ["webhooks", 2],
  key: u32,
  value: json<Tail>(),
  name: "the end of the queue of webhook target",
  repair: ({ transaction }, targetId) => foundTail(transaction, targetId),
});

async function foundTail(reader: Reader, targetId: number): Promise<Tail> {
  const last = await endPosition(reader, targetId, { reverse: true });
  // The sender may have passed positions that were lost.
  const progress = await queueProgress.readable.get(reader, targetId);
  return { last: Math.max(last ?? 0, progress?.done ?? 0), dropped: 0, triggeredMs: {} };
}

/** The sender's progress is a separate record, so that the two rarely conflict. */
export const queueProgress = table({
  prefix: ["webhooks", 3],
  key: u32,
  value: json<Progress>(),
  name: "the progress in the queue of webhook target",
  repair: ({ transaction }, targetId) => restartedProgress(transaction, targetId),
});

/** The sender passes over the finished deliveries without sending them again. */
async function restartedProgress(reader: Reader, targetId: number): Promise<Progress> {
  const first = await endPosition(reader, targetId, { reverse: false });
  return { ...noProgress, done: (first ?? 1) - 1 };
}

/** The queues that may need a sender, by target. */
export const activeQueues = table({
  prefix: ["webhooks", 4],
  key: u32,
  value: json<QueueRef>(),
  name: "the pending work of webhook target",
  // The next delivery, or a change of the policy, activates the queue again.
  repair: "delete",
});

/** The ID of each waiting or finished delivery. */
export const queuePositions = table({
  prefix: ["webhooks", 5],
  key: fields({ targetId: u32, position: rising }),
  value: json<{ readonly id: number }>(),
  name: "the place in a webhook's queue",
  repair: findDeliveryId,
});

const byDelivery = fields({ policy: u32, delivery: rising });

export const webhookDeliveries = table({
  prefix: ["webhooks", 6],
  key: byDelivery,
  value: json<Delivery>(),
  name: ({ policy, delivery }) => `the delivery ${delivery} of webhook ${policy}`,
  repair: failedDelivery,
});

export const webhookMessages = table({
  prefix: ["webhooks", 7],
  key: byDelivery,
  value: json<Message>(),
  name: ({ policy, delivery }) => `the message of delivery ${delivery} of webhook ${policy}`,
  async repair({ transaction, nowMs }, id) {
    const delivery = await webhookDeliveries.readable.get(transaction, id);
    if (delivery?.status === "Pending") {
      webhookDeliveries.put(transaction, id, { ...delivery, ...damaged, updatedMs: nowMs });
    }
    return null;
  },
});

const damaged = { status: "Error", message: "the record of this delivery was damaged" } as const;

async function endPosition(
  reader: Reader,
  targetId: number,
  { reverse }: { readonly reverse: boolean },
): Promise<number | undefined> {
  const range = queuePositions.range({ targetId });
  return (await queuePositions.scanIds(reader, range, { limit: 1, reverse }))[0]?.position;
}

async function findDeliveryId(
  { transaction }: Repair,
  { targetId, position }: Pick<Delivery, "targetId" | "position">,
): Promise<{ readonly id: number } | null> {
  const found = await findRow(
    transaction,
    webhookDeliveries,
    ({ value }) => value.targetId === targetId && value.position === position,
  );
  return found && { id: found.value.id };
}

async function failedDelivery(
  { transaction, nowMs }: Repair,
  id: { readonly policy: number; readonly delivery: number },
): Promise<Delivery | null> {
  const place = await findRow(transaction, queuePositions, ({ value }) => value.id === id.delivery);
  if (place === null) return null;
  const message = await webhookMessages.readable.get(transaction, id);
  return {
    id: id.delivery,
    ...place.id,
    ...damaged,
    eventType: message?.payload.type ?? "PUSH_ARTIFACT",
    trigger: "EVENT",
    address: "http://damaged.invalid",
    format: "Default",
    attempts: 0,
    rejections: 0,
    log: [],
    createdMs: nowMs,
    updatedMs: nowMs,
  };
}

export async function readProgress(reader: Reader, targetId: number): Promise<Progress> {
  return (await queueProgress.get(reader, targetId)) ?? noProgress;
}

export async function readQueue(reader: Reader, targetId: number) {
  const [stored, progress] = await Promise.all([
    queueTails.get(reader, targetId),
    readProgress(reader, targetId),
  ]);
  const tail: Tail = stored ?? { last: 0, dropped: 0, triggeredMs: {} };
  return { tail, progress, backlog: tail.last - progress.done };
}

/** Repairs a damaged end or progress, because one transaction adds to the queues of all targets. */
async function readOrRepairQueue(transaction: Transaction, targetId: number) {
  try {
    return await readQueue(transaction, targetId);
  } catch (error) {
    if (errorCode(error) !== "corrupt") throw error;
  }
  const tail = await queueTails.get(transaction, targetId).catch((error: unknown) => {
    if (errorCode(error) !== "corrupt") throw error;
    return foundTail(transaction, targetId);
  });
  if (tail !== null) queueTails.put(transaction, targetId, tail);
  queueProgress.put(transaction, targetId, await progressOrRestart(transaction, targetId));
  return await readQueue(transaction, targetId);
}

function progressOrRestart(reader: Reader, targetId: number): Promise<Progress> {
  return readProgress(reader, targetId).catch((error: unknown) => {
    if (errorCode(error) !== "corrupt") throw error;
    return restartedProgress(reader, targetId);
  });
}

/**
 * Asks for a sender. Every transaction that adds to a queue, changes its target or declares it idle
 * writes this key, so they conflict with each other.
 */
function activate(transaction: Transaction, { policy, targetId }: QueueRef): void {
  const { id, projectId } = policy;
  activeQueues.put(transaction, targetId, { policy: { id, projectId }, targetId });
}

/** Ends the queue's backoff. It replaces a damaged progress, which would stop the sender. */
export async function retryNow(transaction: Transaction, queue: QueueRef): Promise<void> {
  const progress = await progressOrRestart(transaction, queue.targetId);
  const fresh = { ...progress, dueMs: 0, failures: 0, isRejecting: false };
  queueProgress.put(transaction, queue.targetId, fresh);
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
  const { tail, backlog, progress } = await readOrRepairQueue(transaction, targetId);
  const isFull =
    backlog >= burstMax ||
    (backlog >= backlogMax && (await isDown(transaction, { policy, targetId }, progress, nowMs)));
  if (isFull && trigger === "MANUAL") return null;
  const position = tail.last + 1;
  queueTails.put(transaction, targetId, {
    last: isFull ? tail.last : position,
    dropped: tail.dropped + (isFull ? 1 : 0),
    droppedMs: isFull ? nowMs : tail.droppedMs,
    triggeredMs: { ...tail.triggeredMs, ...(trigger === "EVENT" && { [eventType]: nowMs }) },
  });
  activate(transaction, { policy, targetId });
  if (isFull) return null;
  const id = await nextNumber(transaction, "webhook-delivery-id");
  queuePositions.put(transaction, { targetId, position }, { id });
  webhookMessages.put(transaction, { policy: policy.id, delivery: id }, message);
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
  webhookDeliveries.put(transaction, { policy: policy.id, delivery: delivery.id }, delivery);
}

export async function findDelivery(
  reader: Reader,
  policy: PolicyRef,
  id: number,
): Promise<Delivery | null> {
  if (!Number.isSafeInteger(id) || id < 1) return null;
  return await webhookDeliveries.get(reader, { policy: policy.id, delivery: id });
}

export async function findAt(
  reader: Reader,
  queue: QueueRef,
  position: number,
): Promise<Delivery | null> {
  const entry = await queuePositions.get(reader, { targetId: queue.targetId, position });
  return entry === null ? null : await findDelivery(reader, queue.policy, entry.id);
}

/** The deliveries of one target that a list shows. */
const listedMax = historyMax + backlogMax;

/**
 * Returns the IDs of the newest deliveries and the number of all, without reading any. Returns null if a
 * burst makes `scanDeliveries` leave some out.
 */
export async function newestDeliveries(
  reader: Snapshot,
  policy: Policy,
  limit: number,
): Promise<{ readonly ids: number[]; readonly total: number } | null> {
  if (limit > scanLimitMax) return null;
  const queues = await Promise.all(
    policy.targets.map(async ({ id }) => {
      const range = queuePositions.range({ targetId: id });
      const [{ total }, rows] = await Promise.all([
        reader.count(range, { skip: 0, limit: 0 }),
        limit === 0 ? [] : queuePositions.readable.scan(reader, range, { limit, reverse: true }),
      ]);
      return { total, ids: rows.map(({ value }) => value.id) };
    }),
  );
  if (queues.some(({ total }) => total > listedMax)) return null;
  const ids = queues.flatMap((queue) => queue.ids).sort((a, b) => b - a);
  return { ids: ids.slice(0, limit), total: queues.reduce((sum, { total }) => sum + total, 0) };
}

/** Yields each target's history and the front of its queue, because a burst is too long to list. */
export async function* scanDeliveries(reader: Reader, policy: Policy): AsyncGenerator<Delivery> {
  for (const { id } of policy.targets) {
    let left = listedMax;
    const range = queuePositions.range({ targetId: id });
    for await (const page of queuePositions.readable.pages(oneSnapshot(reader), range, {
      limit: 1_000,
    })) {
      const ids = page.map(({ value }) => ({ policy: policy.id, delivery: value.id }));
      yield* (await webhookDeliveries.readable.getMany(reader, ids)).filter(
        (each) => each !== null,
      );
      left -= page.length;
      if (left <= 0) break;
    }
  }
}

export function findMessage(reader: Reader, policy: PolicyRef, id: number) {
  return webhookMessages.get(reader, { policy: policy.id, delivery: id });
}
