// Polls a background job, and reports its progress on standard error.

import { setTimeout as sleep } from "node:timers/promises";
import { backoffMs } from "@sampan/env/backoff";
import { CommandFailure } from "../../failure.ts";
import { watchHold } from "../client/executions.ts";
import { parseWholeUnits } from "../client/times.ts";
import type { Call, VerbOption } from "../client/verb.ts";

export interface WaitOptions {
  /** Seconds. */
  readonly timeout?: number;
}

export const noWaitOption: VerbOption = { flags: "--no-wait", means: "return once it is queued" };

export function timeoutOption(fallback: string): VerbOption {
  return {
    flags: "--timeout <DURATION>",
    means: `stop waiting after this long, such as 90s or 1h (default: ${fallback})`,
    parse: (text) => parseWholeUnits(text, "s"),
  };
}

export interface Job<State> {
  /** Such as `the scan of library/app:1.0`. */
  readonly name: string;
  readonly defaultTimeoutS: number;
  /** The queue whose hold applies to the job, if any. */
  readonly queue?: string | undefined;
  read(): Promise<State>;
  /** Describes the progress, or returns null if the job has ended. */
  progress(state: State): string | null;
}

const pollBackoff = { firstMs: 50, maxMs: 1_000 };
/** If the progress does not change, a line is still printed this often, for CI logs. */
const reminderMs = 15_000;

export async function waitFor<State>(call: Call<WaitOptions>, job: Job<State>): Promise<State> {
  const timeoutS = call.options.timeout ?? job.defaultTimeoutS;
  const startMs = performance.now();
  const readHold = watchHold(call, job.queue);
  let printed = { text: "", atMs: 0 };
  for (let polls = 0; ; polls++) {
    const state = await job.read();
    const progress = job.progress(state);
    if (progress === null) return state;
    const hold = await readHold();
    const text = hold ?? progress;
    const elapsedMs = performance.now() - startMs;
    if (elapsedMs >= timeoutS * 1000) {
      const fate = hold ? `is ${hold}` : `continues on the server (${text})`;
      throw new CommandFailure(`${job.name} did not finish in ${timeoutS} s; it ${fate}`);
    }
    if (text !== printed.text || elapsedMs - printed.atMs >= reminderMs) {
      call.terminal.err(`waiting for ${job.name}: ${text} (${Math.round(elapsedMs / 1000)} s)\n`);
      printed = { text, atMs: elapsedMs };
    }
    await sleep(backoffMs(pollBackoff, polls));
  }
}
