// Remembers which clients have sent the right password for a name. Such a client may log in although
// others at its address have used up their guesses. A refusal there therefore reveals that a password
// is wrong, so refusals are counted too, and too many of them suspend the exemption.

import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { createCredentialKeys } from "../verification/credential-cache.ts";

/** Beyond this many pairs of a name and a client, the least recently used one counts as new again. */
const pairsMax = 50_000;
/** This many refused passwords suspend a pair's exemption for the rest of the window. */
export const refusedGuessesMax = 60;
export const refusedWindowMs = 60_000;
/** Jobs that repeat up to this many outdated passwords are not guessing. */
const repeatedMax = 8;

export interface FamiliarClients {
  add(name: string, client: string): void;
  isExempt(name: string, client: string): boolean;
  /** Counts a password that the throttle refused without a check. */
  refused(name: string, client: string, password: string): void;
}

interface Refusals {
  windowEndsMs: number;
  count: number;
  /** Keyed hashes of the latest different passwords. */
  latest: readonly string[];
}

export function createFamiliarClients(env: Env): FamiliarClients {
  const hashOf = createCredentialKeys(env);
  const pairs = new BoundedCache<string, Refusals>({ max: pairsMax });
  const keyOf = (name: string, client: string): string => `${client} ${name}`;
  return {
    add(name, client) {
      const key = keyOf(name, client);
      if (pairs.get(key) === undefined) pairs.set(key, { windowEndsMs: 0, count: 0, latest: [] });
    },
    isExempt(name, client) {
      const refusals = pairs.get(keyOf(name, client));
      if (refusals === undefined) return false;
      return refusals.count < refusedGuessesMax || env.clock.monotonic() >= refusals.windowEndsMs;
    },
    refused(name, client, password) {
      const refusals = pairs.get(keyOf(name, client));
      if (refusals === undefined) return;
      const hash = hashOf(password);
      if (refusals.latest.includes(hash)) return;
      refusals.latest = [hash, ...refusals.latest.slice(0, repeatedMax - 1)];
      const nowMs = env.clock.monotonic();
      if (nowMs >= refusals.windowEndsMs) {
        refusals.windowEndsMs = nowMs + refusedWindowMs;
        refusals.count = 0;
      }
      refusals.count += 1;
    },
  };
}
