// The lease that makes one process the only writer of a policy, so that two processes do not write
// a tag out of order. It follows the timing of job leases (base/jobs/jobs.core.ts).
//
// All writes of the holder go through the lease. Those that are waiting share one transaction, which
// also renews the lease, so nothing commits after a takeover.

import { type Env, errorMessage, type Timer } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { giveUpMs, isStoreFailure, renewMs } from "../../../base/index.ts";
import { type LeaseRecord, policyLeases } from "./lease.store.ts";

interface LeaseDeps {
  readonly store: Store;
  readonly policyId: number;
}

interface Write {
  body(transaction: Transaction): Promise<unknown>;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

const writesTogetherMax = 64;
const retryMsMax = 200;

export function findLease(reader: Reader, policyId: number): Promise<LeaseRecord | null> {
  return policyLeases.get(reader, { policy: policyId });
}

/** Takes the lease if it is still as the caller has seen it: absent or dead. */
export async function takeLease(
  env: Env,
  deps: LeaseDeps,
  { owner, seen }: { readonly owner: string; readonly seen: LeaseRecord | null },
): Promise<PolicyLease | null> {
  const sinceMs = env.clock.monotonic();
  const outcome = await deps.store.transact(async (transaction) => {
    const found = await findLease(transaction, deps.policyId);
    if (found?.writeTs !== seen?.writeTs) return null;
    const birthTs = String(transaction.startTs);
    // A released lease is deleted, so only the timestamp tells one holder's turns apart.
    const run = Number(BigInt.asUintN(52, transaction.startTs));
    const record: LeaseRecord = { owner, run, beat: 0, birthTs, writeTs: birthTs, error: "" };
    policyLeases.put(transaction, { policy: deps.policyId }, record);
    return record;
  });
  if (outcome.type !== "committed" || outcome.value === null) return null;
  return new PolicyLease(env, deps, { birthTs: outcome.value.birthTs, sinceMs });
}

export class PolicyLease {
  readonly #env: Env;
  readonly #deps: LeaseDeps;
  readonly #birthTs: string;
  readonly #ended = new AbortController();
  readonly #queue: Write[] = [];
  #isFlushing = false;
  #timers: Timer[] = [];
  /** Stored with the next write. */
  error = "";

  constructor(env: Env, deps: LeaseDeps, taken: { birthTs: string; sinceMs: number }) {
    this.#env = env;
    this.#deps = deps;
    this.#birthTs = taken.birthTs;
    this.#renewed(taken.sinceMs);
  }

  /** Aborted when the lease is lost or given up. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Commits `body` exactly once, in the order of the calls. Rejects if the lease ends first. */
  write<Value>(body: (transaction: Transaction) => Promise<Value> | Value): Promise<Value> {
    return new Promise<Value>((resolve, reject) => {
      this.#queue.push({ body: async (transaction) => body(transaction), resolve, reject });
      if (!this.#isFlushing) void this.#flush();
    });
  }

  /** Deletes the lease if `isDone` returns true in the same transaction. Returns whether it did. */
  async release(isDone: (transaction: Transaction) => Promise<boolean>): Promise<boolean> {
    const { store, policyId } = this.#deps;
    const outcome = await store.transact(async (transaction) => {
      if ((await findLease(transaction, policyId))?.birthTs !== this.#birthTs) return true;
      if (!(await isDone(transaction))) return false;
      policyLeases.delete(transaction, { policy: policyId });
      return true;
    });
    return outcome.type === "committed" ? outcome.value : outcome.type !== "contended";
  }

  /** Stops renewing the lease. */
  end(reason: unknown = new Error("the replication lease has ended")): void {
    for (const timer of this.#timers) timer.cancel();
    this.#ended.abort(reason);
  }

  #renewed(sinceMs: number): void {
    const { clock } = this.#env;
    for (const timer of this.#timers) timer.cancel();
    if (this.signal.aborted) return;
    const leftMs = (ms: number) => Math.max(0, sinceMs + ms - clock.monotonic());
    this.#timers = [
      clock.timer(leftMs(renewMs), () => void this.write(() => {}).catch(() => {})),
      clock.timer(leftMs(giveUpMs), () => this.end(new Error("cannot renew the lease"))),
    ];
  }

  async #flush(): Promise<void> {
    this.#isFlushing = true;
    while (this.#queue.length > 0) {
      const writes = this.#queue.splice(0, writesTogetherMax);
      try {
        const values = await this.#commit(writes);
        for (const [index, write] of writes.entries()) write.resolve(values[index]);
      } catch (error) {
        this.end(error);
        for (const write of writes) write.reject(error);
      }
    }
    this.#isFlushing = false;
  }

  async #commit(writes: readonly Write[]): Promise<unknown[]> {
    const { store, policyId } = this.#deps;
    const { clock, random, log } = this.#env;
    // An attempt with an unknown outcome has committed if the lease shows its timestamp.
    const attempts = new Map<string, unknown[]>();
    const sinceMs = clock.monotonic();
    for (;;) {
      this.signal.throwIfAborted();
      try {
        const outcome = await store.transact(async (transaction) => {
          const found = await findLease(transaction, policyId);
          if (found?.birthTs !== this.#birthTs) throw new Error("the lease was taken over");
          const committed = attempts.get(found.writeTs);
          if (committed !== undefined) return committed;
          const values: unknown[] = [];
          for (const { body } of writes) values.push(await body(transaction));
          const writeTs = String(transaction.startTs);
          const renewed = { ...found, beat: found.beat + 1, writeTs, error: this.error };
          policyLeases.put(transaction, { policy: policyId }, renewed);
          attempts.set(writeTs, values);
          return values;
        });
        if (outcome.type === "committed") {
          this.#renewed(sinceMs);
          return outcome.value;
        }
      } catch (error) {
        if (!isStoreFailure(error)) throw error;
        log.debug("cannot store the progress of a replication", { error: errorMessage(error) });
      }
      await clock.sleep(random.fraction() * retryMsMax, this.signal);
    }
  }
}
