// What a user can do with a delivery: send it again, or take it out of the queue.

import { err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Actor, readConfiguration, runTransaction } from "../../base/index.ts";
import { audit, findPolicy, type Outcome, type WebhookFailure } from "./policies.store.ts";
import type { PolicyRef } from "./policy.core.ts";
import { enqueue, findDelivery, findMessage, putDelivery, retryNow } from "./queues.store.ts";

export interface DeliveryRef {
  readonly policy: PolicyRef;
  readonly id: number;
}

export function deliveryUnknown({ policy, id }: DeliveryRef): WebhookFailure {
  return { code: "not-found", message: `webhook policy ${policy.id} has no execution ${id}` };
}

/** Adds a copy of a finished delivery to the end of its queue, and returns the copy's id. */
export function redeliver(
  store: Store,
  ref: DeliveryRef,
  by: Actor & { readonly uuid: string },
): Promise<Outcome<number>> {
  const refuse = (cause: string) =>
    err({ code: "precondition", message: `cannot redeliver ${ref.id}: ${cause}` } as const);
  let queued: number | null = null;
  return runTransaction<number, WebhookFailure>(store, async (transaction) => {
    const earlier = queued === null ? null : await findMessage(transaction, ref.policy, queued);
    if (queued !== null && earlier?.uuid === by.uuid) return ok(queued);
    const policy = await findPolicy(transaction, ref.policy);
    const delivery = await findDelivery(transaction, ref.policy, ref.id);
    const target = policy?.targets.find(({ id }) => id === delivery?.targetId);
    const message = delivery && (await findMessage(transaction, ref.policy, ref.id));
    if (!policy || !delivery || !target || !message) return err(deliveryUnknown(ref));
    if (delivery.status === "Pending") return refuse("it is still waiting, and will be retried");
    if (!policy.enabled) return refuse("the policy is disabled; enable it first");
    if (!(await readConfiguration(transaction)).notification_enable) {
      return refuse("an administrator has turned off notification_enable");
    }
    const copy = { ...message, uuid: by.uuid };
    const how = { trigger: "MANUAL", nowMs: by.nowMs } as const;
    const id = await enqueue(transaction, { policy, target }, copy, how);
    if (id === null) return refuse("too many deliveries are waiting for the target");
    queued = id;
    await retryNow(transaction, { policy, targetId: target.id });
    audit(transaction, policy, "redeliver", { ...by, details: `delivery ${ref.id}` });
    return ok(id);
  });
}

/** Makes the sender skip a waiting delivery. An attempt that is in flight may still succeed. */
export function stopDelivery(store: Store, ref: DeliveryRef, by: Actor): Promise<Outcome<null>> {
  return runTransaction<null, WebhookFailure>(store, async (transaction) => {
    const policy = await findPolicy(transaction, ref.policy);
    const delivery = await findDelivery(transaction, ref.policy, ref.id);
    if (!policy?.targets.some(({ id }) => id === delivery?.targetId) || delivery === null) {
      return err(deliveryUnknown(ref));
    }
    if (delivery.status !== "Pending") return ok(null);
    const message = `stopped by ${by.actor}`;
    const stopped = { ...delivery, status: "Stopped", message, updatedMs: by.nowMs } as const;
    putDelivery(transaction, policy, stopped);
    await retryNow(transaction, { policy, targetId: delivery.targetId });
    audit(transaction, policy, "skip", { ...by, details: `delivery ${ref.id}` });
    return ok(null);
  });
}
