// The heartbeat that shows when no registry could receive reports (listening.store.ts).
//
// A process that starts cannot tell its predecessor's last heartbeat from that of a live process. So it
// assumes an outage, unless several processes were beating just before. A process that was listening all
// along takes that back with its next heartbeat.

import { type Env, IoError, ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  hasRows,
  type JobContext,
  type Loop,
  loop,
  millisecondsOf,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import {
  catchUpMs,
  heartbeatMs,
  isCatchingUp,
  isInterrupted,
  type Listening,
  listening,
  readListening,
} from "./listening.store.ts";
import { reportedNodes, stoppedImages } from "./tables.store.ts";

const outagesMax = 64;
/** A process whose heartbeat is more recent counts as listening. */
const freshMs = 1.5 * heartbeatMs;
const pollMs = 1_000;

export function createHeartbeat(env: Env, store: Store): Loop {
  const { clock } = env;
  const id = env.random.uuid();
  let isStart = true;
  /** What this process last stored. */
  let own: Listening | null = null;
  /** The catch-up that this process last read, and since when, on the monotonic clock. */
  let watched: { readonly catchUp: string | null; readonly sinceMs: number } | null = null;
  const leftMs = (): number => (watched?.sinceMs ?? 0) + catchUpMs - clock.monotonic();

  async function beat(transaction: Transaction): Promise<Listening | null> {
    const [before, hasNodes, hasStopped] = await Promise.all([
      readListening(transaction),
      hasRows(transaction, reportedNodes.range()),
      hasRows(transaction, stoppedImages.range()),
    ]);
    if (!hasNodes && !hasStopped) {
      if (before !== null) listening.delete(transaction, null);
      return null;
    }
    const now = { seenMs: clock.now(), storeMs: millisecondsOf(transaction.startTs), by: id };
    const record: Listening =
      before === null
        ? { ...now, sharedMs: 0, catchUp: isStart ? env.random.uuid() : null, outages: [] }
        : { ...before, ...now, ...changesTo(before, now, isInterrupted(transaction, before)) };
    listening.put(transaction, null, record);
    return record;
  }

  function changesTo(
    before: Listening,
    { seenMs, storeMs }: Pick<Listening, "seenMs" | "storeMs">,
    wasInterrupted: boolean,
  ): Partial<Listening> {
    const isFresh = (ms: number): boolean => Math.abs(storeMs - ms) <= freshMs;
    if (wasInterrupted) return { catchUp: env.random.uuid(), outages: withOutage(before, seenMs) };
    if (isStart) {
      if (isFresh(before.sharedMs)) return {};
      // A catch-up ends only after one process has run through all of it, so it needs no renewal.
      return { catchUp: before.catchUp ?? env.random.uuid(), outages: withOutage(before, seenMs) };
    }
    const catchUp = before.catchUp === watched?.catchUp && leftMs() <= 0 ? null : before.catchUp;
    if (own === null || before.by === id || !isFresh(own.storeMs)) return { catchUp };
    return { sharedMs: storeMs, catchUp: own.catchUp && catchUp, outages: own.outages };
  }

  return loop({
    name: "heartbeat of the inventory of running images",
    effects: "none",
    everyMs: heartbeatMs,
    retry: 5_000,
    async run() {
      const saved = await runTransaction<Listening | null, never>(store, async (transaction) =>
        ok(await beat(transaction)),
      );
      if (!saved.ok)
        throw new IoError("unavailable", `cannot store the heartbeat: ${saved.error.code}`);
      isStart = false;
      own = saved.value;
      const catchUp = own?.catchUp ?? null;
      if (catchUp !== watched?.catchUp) watched = { catchUp, sinceMs: clock.monotonic() };
      if (catchUp === null) return undefined;
      return { waitMs: Math.min(Math.max(Math.ceil(leftMs()), pollMs), heartbeatMs) };
    },
  });
}

/**
 * Beyond `outagesMax`, the earlier of the two closest outages moves up to the later one. That keeps their
 * total, and can only make a silence shorter.
 */
function withOutage({ outages, seenMs }: Listening, nowMs: number): Listening["outages"] {
  const all = [...outages, { startMs: seenMs, endMs: nowMs }];
  if (all.length <= outagesMax) return all;
  const pairs = outages.map(({ startMs, endMs }, at) => {
    const next = all[at + 1] ?? { startMs: seenMs, endMs: nowMs };
    const gapMs = Math.max(next.startMs - endMs, 0);
    return { at, gapMs, merged: { startMs: startMs + gapMs, endMs: next.endMs } };
  });
  const { at, merged } = pairs.reduce((best, each) => (each.gapMs < best.gapMs ? each : best));
  return all.toSpliced(at, 2, merged);
}

/** Lets a job wait for the end of a catch-up. If that does not come, each deletion is refused instead. */
export async function awaitInventory(
  { env: { clock }, log }: Pick<JobContext, "env" | "log">,
  store: Store,
  signal: AbortSignal,
): Promise<void> {
  if (!(await withSnapshot(store, isCatchingUp))) return;
  log.info("waiting for the nodes to report what has started since the registry last ran");
  const endMs = clock.monotonic() + 3 * catchUpMs;
  do await clock.sleep(pollMs, signal);
  while (clock.monotonic() < endMs && (await withSnapshot(store, isCatchingUp)));
}
