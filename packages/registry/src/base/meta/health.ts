// What the health checks of background work and of other servers share.

import type { Env } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";

export interface CheckDeps {
  readonly env: Env;
  readonly store: Store;
}

/** Work is stuck after this time without progress. */
export const stuckMs = 5 * 60_000;
/** The objects that one check reads at once. */
export const checkedTogetherMax = 64;
const probeMs = 3_000;

export const noResponse = `it did not respond within ${probeMs / 1_000} seconds`;

/** Returns why a server is unusable, or null. One failure may be chance, so `ask` is tried twice. */
export async function probe(env: Env, ask: () => Promise<string | null>): Promise<string | null> {
  const asked = ask().then(async (first) => ({ fault: first && (await ask()) }));
  const { fault } = (await waitAtMost(env, probeMs, asked)) ?? { fault: noResponse };
  return fault && withoutSecrets(fault);
}

/** Removes the login and the query of each URL in an error message. */
export function withoutSecrets(message: string): string {
  return message.replace(/:\/\/[^\s/]*@/g, "://").replace(/\?\S+/g, "");
}

export interface Stall {
  readonly object: string;
  readonly sinceMs: number;
}

/** Takes the position of each queue that has work, and returns the queues that are stuck. */
export type FindStalls = (positions: ReadonlyMap<string, number>) => Stall[];

/** The age of a backlog does not show whether it moves, so this compares the runs of one check. */
export function createStallWatch({ clock }: Env): FindStalls {
  const seen = new Map<string, { readonly position: number; readonly atMs: number }>();
  return (positions) => {
    const nowMs = clock.monotonic();
    for (const object of seen.keys()) if (!positions.has(object)) seen.delete(object);
    for (const [object, position] of positions) {
      if (seen.get(object)?.position !== position) seen.set(object, { position, atMs: nowMs });
    }
    return [...seen]
      .filter(([, { atMs }]) => nowMs - atMs >= stuckMs)
      .map(([object, { atMs }]) => ({ object, sinceMs: Math.round(clock.now() - nowMs + atMs) }));
  };
}
