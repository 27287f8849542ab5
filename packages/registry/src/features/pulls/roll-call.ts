// Finds the processes that run on the store, from the records of their pull counters.
//
// There is no separate list of processes: an older registry writes only this record and answers only
// a flush request, and removing a silent one must record the loss of its pull times in the same commit.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../meta/snapshot.ts";
import { giveUpOn, listCounters, requestFlush } from "./counters.store.ts";
import { answerMs } from "./pulls.job.ts";
import type { CounterRecord } from "./tables.store.ts";

const pollMs = 250;

/**
 * Returns the running processes that match. If any record matches, all processes are asked to write
 * theirs again. That takes up to `answerMs`, after which the record of a silent one is removed.
 */
export async function rollCall(
  { clock }: Env,
  store: Store,
  matches: (record: CounterRecord) => boolean,
  signal?: AbortSignal,
): Promise<CounterRecord[]> {
  const list = async () => (await withSnapshot(store, listCounters)).filter(matches);
  if ((await list()).length === 0) return [];
  const requested = await requestFlush(store);
  if (!requested.ok) return list();
  const request = requested.value;
  const endMs = clock.monotonic() + answerMs;
  while (clock.monotonic() < endMs) {
    const found = await list();
    if (found.every((each) => each.request >= request)) return found;
    await clock.sleep(pollMs, signal);
  }
  for (const { instance } of await list())
    await giveUpOn(store, instance, { request, nowMs: clock.now() });
  return list();
}

/** Returns the instance IDs of the running registries of 0.4.0 or earlier. */
export async function findOlderRegistries(env: Env, store: Store): Promise<string[]> {
  const older = await rollCall(env, store, (each) => each.format === undefined);
  return older.map((each) => each.instance);
}
