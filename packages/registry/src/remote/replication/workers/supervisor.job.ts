// Finds the policies that have work, takes their leases and runs their workers. Every process runs
// this loop. While no policy has work, it reads one empty range per poll and writes nothing.

import { AssertionError, type Env, errorMessage, withAnySignal } from "@sampan/env";
import { Wakeup } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { DeltaLink } from "@sampan/oci/remote";
import {
  type Fail,
  LeaseWatch,
  listValues,
  loop,
  readHold,
  scopeKey,
  takeoverMs,
  withSnapshot,
} from "../../../base/index.ts";
import { purgePolicy } from "../executions/history.ts";
import type { PolicyContext } from "../executions/tasks.ts";
import { findPolicy } from "../policies/policies.store.ts";
import type { Policy } from "../policies/policy.core.ts";
import type { RuleSync } from "../rules/sync.ts";
import { Retries } from "../transfer/retries.ts";
import { type ReplicationDeps, Sides } from "../transfer/sides.ts";
import { Transfers } from "../transfer/transfer.ts";
import { isRetryDueAt, policyActivities } from "./changes.store.ts";
import { findLease, type PolicyLease, takeLease } from "./lease.ts";
import { PolicyWorker } from "./worker.job.ts";

/** The process that queues work is woken at once, so this poll is for retries and takeovers. */
const pollMs = 2_000;
/** Beyond this many measured links the least recently used is forgotten. */
const linksMax = 1_000;

type SupervisorDeps = ReplicationDeps & { readonly rules: RuleSync };

export class Supervisor {
  readonly #env: Env;
  readonly #deps: SupervisorDeps;
  readonly #owner: string;
  readonly #counters: PolicyContext["counters"];
  readonly #workers = new Map<number, { readonly wakeup: Wakeup; readonly ended: Promise<void> }>();
  readonly #storingPushTimes = new Set<number>();
  /** They outlive the workers, so that each run starts with a measured link. */
  readonly #links = new BoundedCache<string, DeltaLink>({ max: linksMax });
  /** The leases of other processes, by policy. */
  readonly #watch: LeaseWatch;
  readonly loop = loop({
    name: "replication",
    effects: "mixed",
    everyMs: pollMs,
    start: (signal) => void signal.addEventListener("abort", this.wake, { once: true }),
    run: (signal, fail) => this.#poll(signal, fail),
    stop: () => Promise.all([...this.#workers.values()].map(({ ended }) => ended)),
  });

  /** `owner` must be stable across restarts and unique among running processes. */
  constructor(env: Env, deps: SupervisorDeps, owner: string) {
    this.#env = env;
    this.#deps = deps;
    this.#owner = owner;
    this.#watch = new LeaseWatch(env.clock, owner, takeoverMs);
    this.#counters = {
      references: env.metrics.counter("sampan_replication_references_total", {
        help: "Tags and untagged artifacts that this process has tried to replicate, by outcome.",
        labels: ["policy", "outcome"],
      }),
      bytes: env.metrics.counter("sampan_replication_bytes_total", {
        help: "Bytes of the blobs that this process has replicated.",
        labels: ["policy"],
      }),
      savedBytes: env.metrics.counter("sampan_replication_delta_saved_bytes_total", {
        help: "Bytes of replicated blobs that did not travel, because they were rebuilt from deltas.",
        labels: ["policy"],
      }),
    };
  }

  /** Call it after work has been queued. */
  readonly wake = (): void => {
    this.loop.wake();
    for (const { wakeup } of this.#workers.values()) wakeup.wake();
  };

  async #poll(signal: AbortSignal, fail: Fail): Promise<void> {
    const { store } = this.#deps;
    const { clock } = this.#env;
    // A policy whose record is damaged waits for the repair or for its next work, which rewrites it.
    const all = await withSnapshot(store, (at) =>
      listValues(at, policyActivities, policyActivities.range(), { skipsDamaged: true }),
    );
    const isAnyHeld = all.some(({ heldBy }) => heldBy !== undefined);
    const scope = isAnyHeld ? scopeKey(await withSnapshot(store, readHold)) : "";
    const watched: number[] = [];
    for (const { policyId, dueMs, heldBy = scope } of all) {
      const isDue = heldBy !== scope || isRetryDueAt(dueMs, clock.now());
      if (!isDue || this.#workers.has(policyId) || signal.aborted) continue;
      const seen = await withSnapshot(store, (reader) => findLease(reader, policyId));
      watched.push(policyId);
      if (seen !== null && !this.#watch.mayTake(seen, policyId)) continue;
      const lease = await takeLease(this.#env, { store, policyId }, { owner: this.#owner, seen });
      if (lease !== null) this.#follow(policyId, lease, signal, fail);
    }
    this.#watch.keepOnly(watched);
  }

  #follow(policyId: number, lease: PolicyLease, closing: AbortSignal, fail: Fail): void {
    const wakeup = new Wakeup();
    const ended = withAnySignal([closing, lease.signal], (signal) =>
      this.#work({ policyId, lease, wakeup }, signal),
    )
      .then(
        // Work that was queued during the release has woken only the worker.
        () => true,
        async (error: unknown) => {
          if (error instanceof AssertionError) fail(error);
          else if (!closing.aborted) {
            const fields = { policy: policyId, error: errorMessage(error) };
            this.#env.log.warn("a replication was interrupted and will continue", fields);
          }
          // Nothing is running any more, so another process need not wait for the lease to expire.
          await lease.release(async () => true).catch(() => {});
          return false;
        },
      )
      .then((isIdle) => {
        lease.end();
        this.#workers.delete(policyId);
        if (isIdle) this.loop.wake();
      });
    this.#workers.set(policyId, { wakeup, ended });
  }

  /** Starts a new worker whenever the policy or the hold changes. Resolves after the lease is released. */
  async #work(
    held: { readonly policyId: number; readonly lease: PolicyLease; readonly wakeup: Wakeup },
    signal: AbortSignal,
  ): Promise<void> {
    const { policyId, lease, wakeup } = held;
    const { store } = this.#deps;
    for (;;) {
      const [policy, hold] = await withSnapshot(store, (reader) =>
        Promise.all([findPolicy(reader, policyId), readHold(reader)]),
      );
      if (policy === null) break;
      const worker = new PolicyWorker(await this.#contextOf(policy, lease), wakeup, hold);
      if ((await worker.run(signal)) === "idle") return;
    }
    await purgePolicy({ store, lease }, policyId);
    await lease.release(async (transaction) => {
      policyActivities.delete(transaction, policyId);
      return true;
    });
  }

  async #contextOf(policy: Policy, lease: PolicyLease): Promise<PolicyContext> {
    const env = this.#env;
    const sides = await Sides.open(env, this.#deps, policy);
    lease.error = "";
    const retries = new Retries(env, sides, (error) => {
      if (error !== "" && lease.error === "") {
        env.log.warn("replication is waiting for a registry", { policy: policy.name, error });
      }
      lease.error = error;
      lease.write(() => {}).catch(() => {});
    });
    const { direction, registryId, speed } = policy;
    const linkKey = `${direction} ${registryId} ${speed}`;
    const limitBytesPerMs = speed > 0 ? (speed * 1024) / 1000 : undefined;
    const link = this.#links.get(linkKey) ?? new DeltaLink(env.clock, limitBytesPerMs);
    this.#links.set(linkKey, link);
    const transfers = new Transfers(env, {
      store: this.#deps.store,
      rules: this.#deps.rules,
      sides,
      lease,
      link,
      storingPushTimes: this.#storingPushTimes,
    });
    return { ...this.#deps, env, sides, lease, retries, transfers, counters: this.#counters };
  }
}
