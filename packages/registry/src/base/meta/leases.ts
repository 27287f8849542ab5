// Leases choose the one process that does a piece of background work. Each lease has its own record
// and its own timeout, which the registries of all releases on a store must share. There are two rules:
//
// - A watched lease lapses when another process has seen no change for a time on its own monotonic
//   clock. Clocks need not agree, and the record may be any that changes while the holder works.
// - A timed lease stores its end on the wall clock, and its holder renews it.

import { type Clock, type Env, isDueAt, ok, withAnySignal } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { runTransaction } from "./outcome.ts";
import type { Table } from "./table.ts";

export interface SeenLease {
  readonly owner: string | null;
  /** Tells the turns of one owner apart. */
  readonly run?: number;
  /** Changes while the owner is alive. */
  readonly beat?: number;
}

/** Watches one lease, or one for each ID. */
export class LeaseWatch {
  readonly #clock: Clock;
  readonly #self: string;
  readonly #takeoverMs: number;
  readonly #seen = new Map<number, { readonly mark: string; readonly sinceMs: number }>();

  /** `self` must be unique among running processes, and the same after a restart. */
  constructor(clock: Clock, self: string, takeoverMs: number) {
    this.#clock = clock;
    this.#self = self;
    this.#takeoverMs = takeoverMs;
  }

  /**
   * Returns true if the lease is free, has lapsed or is this process's own, perhaps from before a
   * restart. The transaction that takes it must conflict with a write of the holder.
   */
  mayTake({ owner, run, beat }: SeenLease, id = 0): boolean {
    if (owner === null || owner === this.#self) {
      this.#seen.delete(id);
      return true;
    }
    const nowMs = this.#clock.monotonic();
    const mark = `${run} ${beat} ${owner}`;
    const seen = this.#seen.get(id);
    if (seen?.mark === mark) return nowMs - seen.sinceMs >= this.#takeoverMs;
    this.#seen.set(id, { mark, sinceMs: nowMs });
    return false;
  }

  /** Forgets all other leases. A holder without work writes nothing, so its time must not run. */
  keepOnly(ids: readonly number[]): void {
    for (const id of this.#seen.keys()) if (!ids.includes(id)) this.#seen.delete(id);
  }
}

/** A token names one turn of a holder. The times are on the wall clock. */
export interface TimedLease {
  readonly leaseMs: number;
  isHeld(reader: Reader, nowMs: number): Promise<boolean>;
  /** Takes or renews the lease. Returns false, and writes nothing, if another token holds it. */
  take(transaction: Transaction, token: string, nowMs: number): Promise<boolean>;
  /** Does nothing if another token has taken the lease. */
  release(transaction: Transaction, token: string): Promise<void>;
}

export function timedLease<Value extends { readonly untilMs: number }>(spec: {
  readonly table: Table<null, Value>;
  readonly leaseMs: number;
  tokenOf(record: Value): string;
  recordOf(token: string, untilMs: number): Value;
  /** A release deletes the record, or sets its end to 0. */
  readonly onRelease: "delete" | "expire";
}): TimedLease {
  const { table, leaseMs, tokenOf, recordOf } = spec;

  async function readHolder(reader: Reader, nowMs: number): Promise<string | null> {
    const record = await table.get(reader, null);
    return record === null || isDueAt(record.untilMs, leaseMs, nowMs) ? null : tokenOf(record);
  }

  return {
    leaseMs,
    isHeld: async (reader, nowMs) => (await readHolder(reader, nowMs)) !== null,
    async take(transaction, token, nowMs) {
      if (((await readHolder(transaction, nowMs)) ?? token) !== token) return false;
      table.put(transaction, null, recordOf(token, nowMs + leaseMs));
      return true;
    },
    async release(transaction, token) {
      const record = await table.get(transaction, null);
      if (record === null || tokenOf(record) !== token) return;
      if (spec.onRelease === "delete") table.delete(transaction, null);
      else table.put(transaction, null, recordOf(token, 0));
    },
  };
}

/** Takes the lease, runs `body` and releases it. Returns null if the lease cannot be taken. */
export async function whileHolding<Result>(
  { clock, random }: Env,
  { store, lease }: { readonly store: Store; readonly lease: TimedLease },
  signal: AbortSignal,
  body: (held: AbortSignal) => Promise<Result>,
): Promise<Result | null> {
  const token = random.uuid();
  async function renew(): Promise<boolean> {
    const nowMs = clock.now();
    const taken = await runTransaction(store, async (at) => ok(await lease.take(at, token, nowMs)));
    return taken.ok && taken.value;
  }
  if (signal.aborted || !(await renew())) return null;
  try {
    return await whileRenewing(clock, { everyMs: lease.leaseMs / 3, renew }, signal, body);
  } finally {
    // If the commit fails, the lease expires.
    await runTransaction(store, async (at) => ok(await lease.release(at, token)));
  }
}

/**
 * Runs `body` and renews its lease meanwhile. The body's signal is aborted if `renew` returns false or
 * throws, and that error is thrown once the body has ended. No renewal outlasts the call.
 */
export async function whileRenewing<Result>(
  clock: Clock,
  { everyMs, renew }: { readonly everyMs: number; readonly renew: () => Promise<boolean> },
  signal: AbortSignal,
  body: (held: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const ended = new AbortController();
  async function keepRenewing(): Promise<void> {
    while ((await sleepUnlessAborted(clock, everyMs, ended.signal)) && (await renew()));
  }
  const end = () => ended.abort();
  const [renewals, result] = await Promise.allSettled([
    keepRenewing().finally(end),
    withAnySignal([signal, ended.signal], body).finally(end),
  ]);
  if (renewals.status === "rejected") throw renewals.reason;
  if (result.status === "rejected") throw result.reason;
  return result.value;
}
