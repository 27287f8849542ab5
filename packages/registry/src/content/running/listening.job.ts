// The heartbeat that shows when no registry could receive reports (listening.store.ts).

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
import { reportedNodes } from "./tables.store.ts";

/** Older outages are merged with the time between them, which only makes a silence shorter. */
const outagesMax = 64;
const pollMs = 1_000;

export function createHeartbeat(env: Env, store: Store): Loop {
  const { clock } = env;
  let isStart = true;
  /** The catch-up that this process last read, and since when, on the monotonic clock. */
  let watched: { readonly catchUp: string | null; readonly sinceMs: number } | null = null;
  const leftMs = (): number => (watched?.sinceMs ?? 0) + catchUpMs - clock.monotonic();

  /** Returns the catch-up that is stored afterwards. */
  async function beat(transaction: Transaction): Promise<string | null> {
    const [before, hasNodes] = await Promise.all([
      readListening(transaction),
      hasRows(transaction, reportedNodes.range()),
    ]);
    if (!hasNodes) {
      if (before !== null) listening.delete(transaction, null);
      return null;
    }
    const nowMs = clock.now();
    const isResumed = isStart || (before !== null && isInterrupted(transaction, before));
    const isOver = before?.catchUp === watched?.catchUp && leftMs() <= 0;
    const earlier = isOver ? null : (before?.catchUp ?? null);
    const record: Listening = {
      seenMs: nowMs,
      storeMs: millisecondsOf(transaction.startTs),
      catchUp: isResumed ? env.random.uuid() : earlier,
      outages: isResumed && before !== null ? withOutage(before, nowMs) : (before?.outages ?? []),
    };
    listening.put(transaction, null, record);
    return record.catchUp;
  }

  return loop({
    name: "heartbeat of the inventory of running images",
    effects: "none",
    everyMs: heartbeatMs,
    retry: 5_000,
    async run() {
      const saved = await runTransaction<string | null, never>(store, async (transaction) =>
        ok(await beat(transaction)),
      );
      if (!saved.ok)
        throw new IoError("unavailable", `cannot store the heartbeat: ${saved.error.code}`);
      isStart = false;
      const catchUp = saved.value;
      if (catchUp !== watched?.catchUp) watched = { catchUp, sinceMs: clock.monotonic() };
      if (catchUp === null) return undefined;
      return { waitMs: Math.min(Math.max(Math.ceil(leftMs()), pollMs), heartbeatMs) };
    },
  });
}

function withOutage({ outages, seenMs }: Listening, nowMs: number): Listening["outages"] {
  const all = [...outages, { startMs: seenMs, endMs: nowMs }];
  const [first, second, ...rest] = all;
  if (all.length <= outagesMax || first === undefined || second === undefined) return all;
  return [{ startMs: first.startMs, endMs: second.endMs }, ...rest];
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
