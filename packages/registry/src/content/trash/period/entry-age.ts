// How long a deletion has surely been in the recycle bin.

import { type Clock, trustedTime } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { isFuture, millisecondsOf, readAge } from "../../../base/index.ts";
import { deletedMsIn, startTsIn } from "../entries/keys.store.ts";
import { keptSince, type TrashPeriod } from "./period.store.ts";

export function readEntryAge(
  clock: Clock,
  store: Store,
  period: TrashPeriod,
  id: string,
): Promise<number> {
  // The store's time protects an entry from a registry whose clock was behind.
  const committedMs = millisecondsOf(startTsIn(id));
  const times = keptSince(period, deletedMsIn(id));
  return readAge(clock, store, isFuture(clock, committedMs) ? times : [...times, committedMs]);
}

/** Returns true if a young entry's own time explains its age, so the next ones are young too. */
export function isInOrder(clock: Clock, period: TrashPeriod, id: string, limitMs: number): boolean {
  const sinceMs = Math.max(...keptSince(period, deletedMsIn(id)));
  return !isFuture(clock, sinceMs) && trustedTime(clock).earliestNow() - sinceMs < limitMs;
}
