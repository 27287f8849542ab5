// Resolves the locks that hold a safe timestamp back after their client has died. Ordinary reads
// resolve the locks that they meet, but stale reads stay below them and never would.

import { type Env, errorMessage } from "@sampan/env";
import { physicalMs, type Timestamp } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import type { LockInfo } from "../../proto/kvrpcpb.ts";
import { lockInfo } from "../transactional/key-errors.ts";
import type { Round } from "./resolved-ts.ts";

/**
 * Commits or rolls back the locks as their primaries decide, like any client. Returns false if a
 * transaction is still alive.
 */
export type ResolveLocks = (
  locks: readonly Draft<LockInfo>[],
  signal: AbortSignal,
) => Promise<boolean>;

/**
 * A lock must have expired and have been seen for this long, so a slow client is not aborted. During
 * an outage, client-go retries a commit for over a minute, and does not renew a small one's locks.
 */
const graceMsDefault = 90_000;

export class AbandonedLocks {
  readonly #env: Env;
  readonly #resolve: ResolveLocks;
  readonly #graceMs: number;
  /** By start timestamp: when the transaction is next checked, on the monotonic clock. */
  #dueMs = new Map<Timestamp, number>();
  #running: Promise<void> | null = null;

  constructor(env: Env, resolve: ResolveLocks, graceMs = graceMsDefault) {
    this.#graceMs = graceMs;
    this.#env = env;
    this.#resolve = resolve;
  }

  /** Starts to resolve the round's abandoned locks, unless earlier ones are still being resolved. */
  check({ followed, locks, timestamp }: Round, signal: AbortSignal): void {
    const now = this.#env.clock.monotonic();
    const before = this.#dueMs;
    // A follower counts the time too, or each change of leader would start the wait again.
    this.#dueMs = new Map(
      [...locks, ...followed].map(({ lock: { startTs } }) => [
        startTs,
        before.get(startTs) ?? now + this.#graceMs,
      ]),
    );
    const abandoned = locks.filter(({ lock: { startTs, ttlMs } }) => {
      const hasExpired = physicalMs(startTs) + Number(ttlMs) < physicalMs(timestamp);
      return hasExpired && (this.#dueMs.get(startTs) ?? Infinity) <= now;
    });
    if (abandoned.length === 0 || this.#running !== null) return;
    const infos = abandoned.map(({ key, lock }) => lockInfo(key, lock));
    this.#running = this.#run(infos, signal).finally(() => {
      this.#running = null;
    });
  }

  async idle(): Promise<void> {
    await this.#running;
  }

  async #run(locks: readonly Draft<LockInfo>[], signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#env;
    try {
      if (await this.#resolve(locks, signal)) return;
    } catch (error) {
      if (!signal.aborted) log.warn("cannot resolve expired locks", { error: errorMessage(error) });
    }
    for (const { lockVersion = 0n } of locks) {
      this.#dueMs.set(lockVersion, clock.monotonic() + this.#graceMs);
    }
  }
}
