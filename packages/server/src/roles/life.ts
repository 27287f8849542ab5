// Tracks a role's lifecycle state and runs its background tasks.

import { setMaxListeners } from "node:events";
import type { Env } from "@sampan/env";
import type { Health, Phase } from "../admin/health.ts";

export interface Life extends Health {
  /** Set by the role. */
  state: "starting" | "ready" | "stopping";
  /** True if a background task has failed. Only a restart clears it. */
  loopFailed: boolean;
}

interface StorageState {
  /** Writes fail until the process is restarted. */
  readonly hasFailed: boolean;
  /** The storage does not respond, but may recover by itself. */
  readonly isAway?: boolean;
  readonly isDiskSlow?: boolean;
  readonly isCutFromPd?: boolean;
}

export function createLife(store: { stats(): StorageState }): Life {
  const life: Life = {
    state: "starting",
    loopFailed: false,
    phase(): Phase {
      if (life.state !== "ready") return life.state;
      const { hasFailed, isAway = false, isDiskSlow = false, isCutFromPd = false } = store.stats();
      if (life.loopFailed || hasFailed) return "failed";
      if (isDiskSlow) return "slow disk";
      if (isCutFromPd) return "cut from PD";
      return isAway ? "waiting" : "ready";
    },
  };
  return life;
}

export interface Background {
  /** Runs the loop until `stop`. */
  start(name: string, loop: (until: AbortSignal) => Promise<void>): void;
  /** Resolves when all loops have ended. */
  stop(): Promise<void>;
}

/**
 * A failed task does not stop the process, because stored images can still be pulled. It fails the
 * liveness check instead, so that the supervisor restarts the process.
 */
export function createBackground(env: Env, life: Life): Background {
  const stopping = new AbortController();
  // Every task adds at least one listener.
  setMaxListeners(0, stopping.signal);
  const running: Promise<void>[] = [];
  return {
    start(name, loop) {
      const ended = loop(stopping.signal).catch((error: unknown) => {
        if (stopping.signal.aborted) return;
        life.loopFailed = true;
        env.log.error(`${name} failed; restart the server`, { error });
      });
      running.push(ended);
    },
    async stop() {
      stopping.abort();
      await Promise.all(running);
    },
  };
}

export function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", () => resolve(), { once: true });
  });
}
