// Finds the processes that run on the store, from the records of their pull counters.
//
// There is no separate list of processes: removing a silent one must record the loss of its pull times in
// the same commit.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import { giveUpOn, listCounters, requestFlush } from "./counters.store.ts";
import { answerMs } from "./pulls.job.ts";
import type { CounterRecord } from "./tables.store.ts";

const pollMs = 250;

type Matches = (record: CounterRecord) => boolean;

/** Returns the running processes that match, and removes the records of the silent ones. */
export async function rollCall(
  env: Env,
  store: Store,
  matches: Matches,
  signal?: AbortSignal,
): Promise<CounterRecord[]> {
  const { request, found } = await ask(env, store, matches, signal);
  const silent = found.filter((each) => each.request < request);
  for (const { instance } of silent)
    await giveUpOn(store, instance, { request, nowMs: env.clock.now() });
  return silent.length === 0 ? found : listMatching(store, matches);
}

/** Like `rollCall`, but removes no record. A start needs that of a crashed process as evidence. */
export async function listRunning(
  env: Env,
  store: Store,
  matches: Matches,
  signal?: AbortSignal,
): Promise<CounterRecord[]> {
  const { request, found } = await ask(env, store, matches, signal);
  return found.filter((each) => each.request >= request);
}

/**
 * If any record matches, asks all processes to write theirs again, and waits up to `answerMs` for those
 * that match. If the request cannot be stored, its number is 0, so every process counts as running.
 */
async function ask(
  { clock }: Env,
  store: Store,
  matches: Matches,
  signal: AbortSignal | undefined,
) {
  let found = await listMatching(store, matches);
  const requested = found.length === 0 ? null : await requestFlush(store);
  const request = requested?.ok ? requested.value : 0;
  const endMs = clock.monotonic() + answerMs;
  while (found.some((each) => each.request < request) && clock.monotonic() < endMs) {
    await clock.sleep(pollMs, signal);
    found = await listMatching(store, matches);
  }
  return { request, found };
}

async function listMatching(store: Store, matches: Matches): Promise<CounterRecord[]> {
  return (await withSnapshot(store, listCounters)).filter(matches);
}
