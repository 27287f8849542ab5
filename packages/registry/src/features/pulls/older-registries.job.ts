// Tells whether a registry of 0.3.0 runs on the store, from the records of the pull counters (ADR 0040).
// A crash leaves such a record behind, so a process counts only until it ignores a flush request.

import { type Env, errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Loop, loop } from "../../meta/loop.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { listCounters, requestFlush } from "./counters.store.ts";
import { answerMs, isFailureOfStore, type PullCounterOptions, pollMs } from "./pulls.job.ts";
import type { CounterRecord } from "./tables.store.ts";

export interface OlderRegistries {
  /** True until a check has shown otherwise. Reads nothing. */
  mayBeRunning(): boolean;
  /** After a failure of the store, the last result stands. */
  check(): Promise<void>;
  readonly loop: Loop;
}

/** A flush request, and the processes that had a record when it was made. */
interface Probe {
  readonly request: number;
  readonly askedMs: number;
  readonly processes: ReadonlySet<string>;
}

const probeIntervalMs = 60_000;

export function watchOlderRegistries(
  env: Env,
  { store }: { readonly store: Store },
  { instance }: Pick<PullCounterOptions, "instance">,
): OlderRegistries {
  let mayBeRunning = true;
  let probe: Probe | null = null;

  function isSilent({ process, request }: CounterRecord, nowMs: number): boolean {
    if (probe === null || nowMs - probe.askedMs < answerMs) return false;
    return probe.processes.has(process) && request < probe.request;
  }

  async function look(): Promise<void> {
    const nowMs = env.clock.monotonic();
    const counters = await withSnapshot(store, listCounters);
    const older = counters.filter((each) => each.movesRows !== true && each.instance !== instance);
    mayBeRunning = older.some((each) => !isSilent(each, nowMs));
    if (!mayBeRunning || (probe !== null && nowMs - probe.askedMs < probeIntervalMs)) return;
    const requested = await requestFlush(store);
    if (!requested.ok) return;
    const processes = new Set(older.map((each) => each.process));
    probe = { request: requested.value, askedMs: env.clock.monotonic(), processes };
  }

  async function check(): Promise<void> {
    try {
      await look();
    } catch (error) {
      if (!isFailureOfStore(error)) throw error;
      env.log.debug("cannot check for registries of 0.3.0", { error: errorMessage(error) });
    }
  }

  return {
    mayBeRunning: () => mayBeRunning,
    check,
    loop: loop({
      name: "check for registries of 0.3.0",
      effects: "none",
      everyMs: pollMs,
      delayMs: pollMs,
      isQuiet: true,
      run: look,
    }),
  };
}
