// Watches the child processes of a server: a registry's workers, and the further stores of a host.

import type { ChildProcess } from "node:child_process";
import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";

/** The pause before a process is replaced doubles while processes end within `maxMs`. */
const restartBackoff = { firstMs: 250, maxMs: 30_000 };
/** A child sends a message at least this often, so that silence shows a frozen process. */
export const heartbeatMs = 500;
/** A child that has sent nothing for this long is killed. */
const silenceMsMax = 60_000;
/** A child cannot send while it loads its code, which takes long with little CPU time. */
const startMsMax = 300_000;
/** The end of a wait has its own timer, so that a paused main process reads its messages first. */
const lastChanceMs = 5_000;

export interface Supervised {
  /** Resolves with the reason when the process has ended. */
  readonly ended: Promise<string>;
}

export interface Supervision {
  readonly first: Supervised;
  readonly spawn: () => Supervised;
  /** Called for each process that has ended and will be replaced after the pause. */
  readonly report: (reason: string, pauseMs: number) => void;
}

/** Resolves with the reason when the process has ended, or could not be started. */
export function endOf(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.on("error", (error) => {
      if (child.pid === undefined) resolve(errorMessage(error));
    });
    child.once("close", (code, signal) => {
      resolve(signal === null ? `exited with status ${code}` : `killed by ${signal}`);
    });
  });
}

export interface Watchdog {
  /** Gives the process this long to exit, whether or not it sends messages. */
  expectExit(waitMs: number): void;
}

/** Kills the process if it freezes or does not stop. `report` gets a phrase such as "did not stop". */
export function startWatchdog(
  { clock }: Pick<Env, "clock">,
  child: ChildProcess,
  report: (fault: string) => void,
): Watchdog {
  let isWatching = true;
  const killAfter = (waitMs: number, fault: string) =>
    clock.timer(waitMs, () => {
      report(fault);
      child.kill("SIGKILL");
    });
  const killIfSilent = (waitMs: number) =>
    clock.timer(waitMs - lastChanceMs, () => {
      deadline = killAfter(lastChanceMs, "does not respond");
    });
  let deadline = killIfSilent(startMsMax);
  child.on("message", () => {
    if (!isWatching) return;
    deadline.cancel();
    deadline = killIfSilent(silenceMsMax);
  });
  void endOf(child).then(() => {
    isWatching = false;
    deadline.cancel();
  });
  return {
    expectExit(waitMs) {
      if (!isWatching) return;
      isWatching = false;
      deadline.cancel();
      deadline = killAfter(waitMs, "did not stop");
    },
  };
}

/** Replaces a process whenever it ends. Resolves once the signal is aborted and the last has ended. */
export async function keepRunning(
  { clock }: Pick<Env, "clock">,
  { first, report, spawn }: Supervision,
  signal: AbortSignal,
): Promise<void> {
  let failures = 0;
  for (let child = first; ; child = spawn()) {
    const sinceMs = clock.monotonic();
    const reason = await child.ended;
    if (signal.aborted) return;
    if (clock.monotonic() - sinceMs > restartBackoff.maxMs) failures = 0;
    const pauseMs = backoffMs(restartBackoff, failures++);
    report(reason, pauseMs);
    await sleepUnlessAborted(clock, pauseMs, signal);
    if (signal.aborted) return;
  }
}
