// Polls for a condition, up to a deadline.

import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

/** Returns false, null or undefined while there is no result yet. */
export type Probe<T> = () => Promise<T | false | null | undefined> | T | false | null | undefined;

export interface WaitOptions<T = unknown> {
  readonly timeoutMs?: number;
  /** The pause between polls doubles from a few milliseconds up to this limit. */
  readonly pollMs?: number;
  /** A condition that the result must also meet. A timeout shows the last rejected result. */
  readonly until?: (value: T) => boolean;
  /** Polls again if the probe throws. By default, its error ends the wait. */
  readonly retryErrors?: boolean;
  /** Ends the wait after one more poll, so that a result from just before the abort counts. */
  readonly signal?: AbortSignal;
}

/** Only there to end a wait that hangs, so it is generous enough for a busy machine. */
const timeoutMsDefault = 180_000;
const pollMsFirst = 5;
const pollMsDefault = 50;
const shownCharsMax = 4_000;

/** Returns the probe's first result. `what` completes "waiting for" in the error of a timeout. */
export async function waitFor<T>(
  what: string,
  probe: Probe<T>,
  options: WaitOptions<T> = {},
): Promise<T> {
  const { timeoutMs = timeoutMsDefault, pollMs = pollMsDefault, until, signal } = options;
  const deadlineMs = performance.now() + timeoutMs;
  for (let pauseMs = pollMsFirst; ; pauseMs *= 2) {
    const wasAborted = signal?.aborted;
    let last: unknown;
    try {
      const value = await probe();
      if (value !== false && value !== null && value !== undefined) {
        if (until === undefined || until(value)) return value;
        last = value;
      }
    } catch (error) {
      if (!options.retryErrors) throw error;
      last = error;
    }
    if (wasAborted) signal?.throwIfAborted();
    if (performance.now() >= deadlineMs) {
      throw new Error(`timed out after ${timeoutMs / 1000} s waiting for ${what}${describe(last)}`);
    }
    await sleep(Math.min(pauseMs, pollMs));
  }
}

/** Waits until `check` stops throwing, and returns its result. */
export async function eventually<T>(
  what: string,
  check: () => Promise<T> | T,
  options: Pick<WaitOptions, "timeoutMs" | "pollMs"> = {},
): Promise<T> {
  const probe = async () => ({ value: await check() });
  return (await waitFor(what, probe, { ...options, retryErrors: true })).value;
}

function describe(last: unknown): string {
  if (last === undefined) return "";
  if (last instanceof Error) return `; last error: ${last.message}`;
  return `; last value: ${inspect(last, { depth: 4 }).slice(0, shownCharsMax)}`;
}
