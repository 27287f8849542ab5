// The sender's transaction. One turn records the last attempt and claims the next, so a delivery
// costs one commit, and a crash repeats at most the attempt that was in flight.

import { assert } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import { readConfiguration } from "../../base/index.ts";
import {
  type Attempt,
  afterAttempt,
  type Delivery,
  historyMax,
  isAttemptDue,
  type Present,
  type Progress,
  unlessExpired,
} from "./delivery.core.ts";
import type { Message } from "./formats.core.ts";
import { askForTurn, readPace, recordResponse } from "./pace.store.ts";
import { findPolicy } from "./policies.store.ts";
import type { Target } from "./policy.core.ts";
import {
  activeQueues,
  findAt,
  findMessage,
  putDelivery,
  type QueueRef,
  queuePositions,
  queueProgress,
  queueTails,
  readProgress,
  webhookDeliveries,
  webhookMessages,
} from "./queues.store.ts";

/** Deliveries that one transaction deletes, with three keys each. */
const purgedTogether = 500;

export interface TurnRequest extends QueueRef, Present {
  /** The turn does nothing unless the stored claim has this `run`: the caller's, or a dead one. */
  readonly expectedRun: number | null;
  /** The attempt that the caller made under that claim. */
  readonly made: { readonly attempt: Attempt; readonly target: Target } | null;
  /** The claim for the next attempt, or null to make none. */
  readonly claim: Progress["claim"];
  readonly jitter: number;
}

export type Turn =
  | { readonly type: "send"; readonly target: Target; readonly message: Message }
  /** Nothing is claimed, but there is more to do at once. */
  | { readonly type: "again" | "expired" }
  | { readonly type: "done" };

export async function takeTurn(transaction: Transaction, request: TurnRequest): Promise<Turn> {
  const { policy: ref, targetId, made, claim, nowMs } = request;
  const policy = await findPolicy(transaction, ref);
  const target = policy?.targets.find(({ id }) => id === targetId);
  if (policy === null || target === undefined) return await purgePage(transaction, request);

  let progress = await readProgress(transaction, targetId);
  if ((progress.claim?.run ?? null) !== request.expectedRun) return { type: "done" };
  const end = (turn: Turn): Turn => {
    const next = { ...progress, claim: turn.type === "send" ? claim : null };
    queueProgress.put(transaction, targetId, next);
    return turn;
  };

  let first = await findAt(transaction, request, progress.done + 1);
  if (made !== null && first !== null) {
    const { address, format } = made.target;
    const before = { delivery: { ...first, address, format }, progress };
    const after = afterAttempt(before, made.attempt, request);
    await save(transaction, request, after.delivery);
    progress = after.progress;
    await recordResponse(transaction, made, { nowMs, retryMs: progress.dueMs });
    first = await findAt(transaction, request, progress.done + 1);
  }
  if (first === null) {
    // Repairs delete a delivery and its position if both were damaged.
    const tail = await queueTails.readable.get(transaction, targetId);
    if (progress.done < (tail?.last ?? 0)) {
      progress = { ...progress, done: progress.done + 1 };
      await displaceOldest(transaction, request, progress.done);
      return end({ type: "again" });
    }
  }
  // An update of the policy activates the queue again.
  if (first === null || !policy.enabled) {
    activeQueues.delete(transaction, targetId);
    return end({ type: "done" });
  }
  const { acceptedMs } = await readPace(transaction, target);
  const delivery = unlessExpired(first, { acceptedMs, failures: progress.failures }, request);
  if (delivery.status !== "Pending") {
    await save(transaction, request, delivery);
    progress = { ...progress, done: delivery.position };
    return end({ type: delivery === first ? "again" : "expired" });
  }
  const isOn = (await readConfiguration(transaction)).notification_enable;
  if (claim === null || !isOn || !isAttemptDue(progress, nowMs)) return end({ type: "done" });
  const dueMs = await askForTurn(transaction, target, nowMs);
  if (dueMs !== null) {
    progress = { ...progress, dueMs, waitMs: dueMs - nowMs };
    return end({ type: "done" });
  }
  const message = await findMessage(transaction, ref, delivery.id);
  assert(message !== null, "a webhook delivery has no message");
  return end({ type: "send", target, message });
}

async function save(transaction: Transaction, queue: QueueRef, delivery: Delivery): Promise<void> {
  putDelivery(transaction, queue.policy, delivery);
  if (delivery.status !== "Pending") await displaceOldest(transaction, queue, delivery.position);
}

/** A finished delivery displaces the oldest one of the history. */
async function displaceOldest(
  transaction: Transaction,
  queue: QueueRef,
  finished: number,
): Promise<void> {
  const position = finished - historyMax;
  if (position < 1) return;
  const oldest = await findAt(transaction, queue, position);
  if (oldest !== null) deleteDelivery(transaction, queue, oldest.id);
  queuePositions.delete(transaction, { targetId: queue.targetId, position });
}

function deleteDelivery(transaction: Transaction, { policy }: QueueRef, id: number): void {
  webhookDeliveries.delete(transaction, { policy: policy.id, delivery: id });
  webhookMessages.delete(transaction, { policy: policy.id, delivery: id });
}

/** Deletes a part of a removed target's records, and last the key that asks for a sender. */
async function purgePage(transaction: Transaction, queue: QueueRef): Promise<Turn> {
  const { targetId } = queue;
  const range = queuePositions.range({ targetId });
  const rows = await queuePositions.scan(transaction, range, { limit: purgedTogether });
  for (const { id, value } of rows) {
    deleteDelivery(transaction, queue, value.id);
    queuePositions.delete(transaction, id);
  }
  queueProgress.delete(transaction, targetId);
  if (rows.length === purgedTogether) return { type: "again" };
  queueTails.delete(transaction, targetId);
  activeQueues.delete(transaction, targetId);
  return { type: "done" };
}
