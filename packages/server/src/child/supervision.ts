// Watches the child processes of a server: a registry's workers, and the further stores of a host.

import type { ChildProcess } from "node:child_process";
import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";

/** The pause before a process is replaced doubles while processes end within `maxMs`. */
const restartBackoff = { firstMs: 250, maxMs: 30_000 };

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
