// The queue for password checks. One check runs at a time, a bounded number wait, and the rest are
// rejected. Unverified passwords share one lane, with a per-client limit so that no client can fill
// it. Passwords that were accepted before use a separate lane, which has priority.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";

/**
 * Two concurrent checks occupy both cores of a small machine for about 100 ms each and delay every
 * file read of a pull. In a storm of wrong passwords (`npm run stalls -- logins`), those reads wait
 * four times as long.
 */
export const passwordChecksAtOnceMax = 1;
/** The limit of waiting checks per lane. Further checks are rejected immediately. */
export const passwordChecksWaitingMax = 64;
/** The limit of running and waiting checks per client in the `guess` lane. */
export const passwordChecksOfClientMax = 16;

/** `trusted` is for a password that was accepted before. `client` comes from `clientOf`. */
export type Lane =
  { readonly type: "trusted" } | { readonly type: "guess"; readonly client: string };

export type EnterCheck = <T>(lane: Lane, job: () => Promise<T>) => Promise<Result<T, "busy">>;

export function createCheckQueue(): EnterCheck {
  let running = 0;
  const trusted: (() => void)[] = [];
  const guesses: (() => void)[] = [];
  const byClient = new Map<string, number>();
  const count = (lane: Lane, by: number): void => {
    if (lane.type === "trusted") return;
    const inside = (byClient.get(lane.client) ?? 0) + by;
    if (inside === 0) byClient.delete(lane.client);
    else byClient.set(lane.client, inside);
  };
  const isFull = (lane: Lane, waiting: readonly unknown[]): boolean => {
    if (lane.type === "guess" && (byClient.get(lane.client) ?? 0) >= passwordChecksOfClientMax) {
      return true;
    }
    return running === passwordChecksAtOnceMax && waiting.length >= passwordChecksWaitingMax;
  };
  return async (lane, job) => {
    const waiting = lane.type === "trusted" ? trusted : guesses;
    if (isFull(lane, waiting)) return err("busy");
    count(lane, 1);
    if (running < passwordChecksAtOnceMax) running += 1;
    // A finishing job hands its permit to the next waiter, so `running` does not change.
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return ok(await job());
    } finally {
      count(lane, -1);
      const next = trusted.shift() ?? guesses.shift();
      if (next === undefined) running -= 1;
      else next();
    }
  };
}
