// Sends the deliveries of each target, one at a time and independently of targets with other URLs.
// Every process runs this loop. While no queue is active, it reads one empty range per poll.
//
// A process claims a queue for one attempt. An attempt ends long before the takeover time of a
// lease (base/jobs/jobs.core.ts), so a claim is never renewed.

import {
  AssertionError,
  type Counter,
  type Env,
  errorMessage,
  type Gauge,
  trustedTime,
} from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { openSecret } from "../../access/index.ts";
import {
  type Fail,
  type IsWithin,
  ignoreUnreadable,
  LeaseWatch,
  listValues,
  loop,
  type Next,
  readConfiguration,
  takeoverMs,
  withSnapshot,
} from "../../base/index.ts";
import { type Attempt, isAttemptDue } from "./delivery.core.ts";
import { bodyOf, contentTypeOf } from "./formats.core.ts";
import { revealAddress } from "./hidden-addresses.ts";
import { findPolicy } from "./policies.store.ts";
import { sealedFor } from "./policy.core.ts";
import { activeQueues, type QueueRef, readQueue } from "./queues.store.ts";
import type { Turn, TurnRequest } from "./turns.store.ts";

/** The process that queues a delivery is woken at once, so this poll is for takeovers. */
const pollMs = 2_000;

export interface SenderDeps {
  readonly store: Store;
  readonly mayReach: IsWithin;
}

export class Sender {
  readonly #env: Env;
  readonly #deps: SenderDeps;
  readonly #owner: string;
  readonly #attempts: Counter;
  readonly #backlog: Gauge;
  /** Counts events that were never delivered, by reason. */
  readonly dropped: Counter;
  readonly #workers = new Map<number, Promise<void>>();
  /** The claims of other processes, by target. */
  readonly #watch: LeaseWatch;
  /** Wake it after a queue has been activated. */
  readonly loop = loop({
    name: "webhook delivery",
    effects: ["sends", "acts-as-original"],
    everyMs: pollMs,
    run: (signal, fail) => this.#poll(signal, fail),
    stop: () => Promise.all(this.#workers.values()),
  });

  /** `owner` must be stable across restarts and unique among running processes. */
  constructor(env: Env, deps: SenderDeps, owner: string) {
    this.#env = env;
    this.#deps = deps;
    this.#owner = owner;
    this.#watch = new LeaseWatch(env.clock, owner, takeoverMs);
    this.#attempts = env.metrics.counter("sampan_webhook_attempts_total", {
      help: "Webhook requests of this process, by outcome: success, rejected or unavailable.",
      labels: ["outcome"],
    });
    this.#backlog = env.metrics.gauge("sampan_webhook_backlog", {
      help: "Deliveries that wait for the targets of enabled webhook policies, in all processes.",
    });
    this.dropped = env.metrics.counter("sampan_webhook_dropped_total", {
      help: "Webhook events that this process gave up, by reason: backlog-full or expired.",
      labels: ["reason"],
    });
  }

  /** Starts a worker for each queue that is due. */
  async #poll(signal: AbortSignal, fail: Fail): Promise<Next> {
    const { clock } = this.#env;
    const queues = await withSnapshot(this.#deps.store, readActiveQueues);
    this.#backlog.set(queues.reduce((sum, { backlog }) => sum + backlog, 0));
    const watched: number[] = [];
    let waitMs = pollMs;
    for (const { queue, progress, isPaused } of queues) {
      const { targetId } = queue;
      const { claim, dueMs } = progress;
      if (isPaused || this.#workers.has(targetId) || signal.aborted) continue;
      const nowMs = clock.now();
      if (!isAttemptDue(progress, nowMs)) {
        waitMs = Math.min(waitMs, dueMs - nowMs);
        continue;
      }
      watched.push(targetId);
      if (claim !== null && !this.#watch.mayTake(claim, targetId)) continue;
      this.#workers.set(targetId, this.#work(queue, claim?.run ?? null, signal).catch(fail));
    }
    this.#watch.keepOnly(watched);
    return { waitMs };
  }

  async #work(queue: QueueRef, deadRun: number | null, signal: AbortSignal): Promise<void> {
    try {
      await this.#drain(queue, deadRun, signal);
      this.loop.wake();
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      const fields = { policy: queue.policy.id, error: errorMessage(error) };
      this.#env.log.warn("a webhook delivery was interrupted and will be repeated", fields);
    } finally {
      this.#workers.delete(queue.targetId);
    }
  }

  /** Sends until the queue is empty, has to wait or belongs to another process. */
  async #drain(queue: QueueRef, deadRun: number | null, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#env;
    const { takeTurn } = await import("./turns.store.ts");
    let expectedRun = deadRun;
    let made: TurnRequest["made"] = null;
    for (;;) {
      const run = Math.floor(random.fraction() * 2 ** 48);
      // A process that is shutting down gives up its claim, so that another need not wait.
      const claim = signal.aborted ? null : { owner: this.#owner, run };
      const now = { nowMs: clock.now(), time: trustedTime(clock), jitter: random.fraction() };
      const request: TurnRequest = { ...queue, ...now, expectedRun, made, claim };
      const outcome = await this.#deps.store.transact((each) => takeTurn(each, request));
      // If this commit took effect after all, the next turn finds another claim and does nothing.
      if (outcome.type !== "committed" && claim !== null) continue;
      if (outcome.type !== "committed" || outcome.value.type === "done" || claim === null) return;
      const turn = outcome.value;
      if (turn.type === "expired") this.dropped.add(1, { reason: "expired" });
      expectedRun = turn.type === "send" ? run : null;
      made = turn.type === "send" ? await this.#send(queue, turn, signal) : null;
    }
  }

  /** Returns null if a shutdown interrupted the attempt. */
  async #send(
    { policy }: QueueRef,
    { target, message }: Turn & { readonly type: "send" },
    signal: AbortSignal,
  ): Promise<TurnRequest["made"]> {
    const { store, mayReach } = this.#deps;
    const { post } = await import("./request.ts");
    const revealed = await revealAddress(store, target);
    const address = sealedFor((revealed ?? target).address);
    const open = async (sealed: string) => sealed && (await openSecret(store, { sealed, address }));
    const authHeader = await open(target.authHeader);
    const secret = await open(target.secret);
    let attempt: Attempt = {
      outcome: "unavailable",
      message: "cannot decrypt the target's secrets; enter them again",
    };
    if (revealed !== null && authHeader !== null && secret !== null) {
      const contentType = contentTypeOf(target.format);
      const body = bodyOf(message, target.format, policy);
      const request = { ...revealed, uuid: message.uuid, contentType, body, authHeader, secret };
      try {
        attempt = await post(this.#env, request, { mayReach, signal });
      } catch (error) {
        if (signal.aborted) return null;
        throw error;
      }
    }
    this.#attempts.add(1, { outcome: attempt.outcome });
    if (attempt.outcome !== "success") {
      this.#env.log.info("a webhook request failed", { policy: policy.id, error: attempt.message });
    }
    return { attempt, target };
  }
}

/** Leaves out the queues that have a damaged record, so that they delay no others. */
async function readActiveQueues(reader: Reader) {
  const active = await listValues(reader, activeQueues, activeQueues.range(), {
    skipsDamaged: true,
  });
  const isOn = active.length === 0 || (await readConfiguration(reader)).notification_enable;
  const read = async (queue: QueueRef) => {
    // The records of a deleted policy are removed even while webhooks are turned off.
    const isPaused = !isOn && (await findPolicy(reader, queue.policy)) !== null;
    return { queue, isPaused, ...(await readQueue(reader, queue.targetId)) };
  };
  const queues = await Promise.all(active.map((queue) => read(queue).catch(ignoreUnreadable)));
  return queues.filter((each) => each !== null);
}
