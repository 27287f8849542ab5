// Rate-limits password guesses. Each client has a budget of wrong passwords. An account is never
// locked, because an attacker could then lock out its owner; after a few failures its logins are
// only delayed. A guess is counted before it is checked, so that concurrent guesses cannot exceed
// the budget, and is refunded if it was correct.

import type { Env, Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { BoundedCache } from "@sampan/env/cache";

/** A client's burst of wrong passwords. The budget refills by one every `guessRefillMs`. */
export const clientGuessesMax = 20;
export const guessRefillMs = 6_000;
/** Wrong passwords per account before delays start, which allows for typos. */
export const accountGuessesFree = 5;
const delayMsFirst = 100;
export const delayMsMax = 2_000;
/**
 * The limit of concurrently delayed guesses across all clients. Further ones are rejected
 * unchecked; otherwise a storm of guesses would leave the delay all at once.
 */
export const delayedMax = 64;
/** The number of clients, and of accounts, that are tracked. The least recently seen is evicted. */
const trackedMax = 10_000;

export interface Guess {
  /** Resolves when the password may be checked. */
  delay(): Promise<void>;
  /** Reports a correct password: refunds the guess and resets the account's failure count. */
  right(): void;
  /**
   * Refunds the client's guess, because the password was not checked. It still counts for the account,
   * since the client has learnt that it is not the trusted password.
   */
  withdraw(): void;
}

export interface LoginThrottle {
  /**
   * Fails with the time to wait if the client's budget is used up or too many guesses are delayed.
   */
  enter(client: string, account: string): Result<Guess, { readonly waitMs: number }>;
  /** Returns the time with which `enter` would fail, or 0. It counts no guess. */
  waitMs(client: string, account: string): number;
}

export function createLoginThrottle(env: Env): LoginThrottle {
  // When the client's budget is full again, on the monotonic clock (a generic cell rate algorithm).
  const fullAtMs = new BoundedCache<string, number>({ max: trackedMax });
  const wrongOf = new BoundedCache<string, number>({ max: trackedMax });
  let delayed = 0;
  const giveBack = (client: string) =>
    fullAtMs.set(client, (fullAtMs.get(client) ?? 0) - guessRefillMs);
  function waitMsOf(client: string, account: string): number {
    const spentMs = (fullAtMs.get(client) ?? 0) - env.clock.monotonic();
    const waitMs = spentMs - (clientGuessesMax - 1) * guessRefillMs;
    if (waitMs > 0) return waitMs;
    return delayed < delayedMax ? 0 : delayOf((wrongOf.get(account) ?? 0) + 1);
  }
  return {
    waitMs: waitMsOf,
    enter(client, account) {
      const waitMs = waitMsOf(client, account);
      if (waitMs > 0) return err({ waitMs });
      const wrong = (wrongOf.get(account) ?? 0) + 1;
      const delayMs = delayOf(wrong);
      fullAtMs.set(
        client,
        Math.max(env.clock.monotonic(), fullAtMs.get(client) ?? 0) + guessRefillMs,
      );
      wrongOf.set(account, wrong);
      return ok({
        async delay() {
          if (delayMs === 0) return;
          delayed += 1;
          await env.clock.sleep(delayMs).finally(() => {
            delayed -= 1;
          });
        },
        right() {
          giveBack(client);
          wrongOf.delete(account);
        },
        withdraw: () => void giveBack(client),
      });
    },
  };
}

function delayOf(wrong: number): number {
  const over = wrong - accountGuessesFree - 1;
  return over < 0 ? 0 : backoffMs({ firstMs: delayMsFirst, maxMs: delayMsMax }, over);
}
