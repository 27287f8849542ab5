// Polls for a condition. The timeout only ends a run that hangs, so it allows for a loaded machine.

import { setTimeout } from "node:timers/promises";
import { errorMessage } from "@sampan/env";

export const waitTimeoutMs = 300_000;
const pollMs = 500;

/** Calls `probe` until it returns a value other than null, undefined or false, and does not throw. */
export async function waitFor<T>(
  what: string,
  probe: () => Promise<T | null | undefined | false>,
  timeoutMs = waitTimeoutMs,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    let cause = "";
    try {
      const value = await probe();
      if (value !== null && value !== undefined && value !== false) return value;
    } catch (error) {
      cause = `: ${errorMessage(error)}`;
    }
    if (performance.now() > deadlineMs) {
      throw new Error(`timed out after ${timeoutMs / 1000} s waiting for ${what}${cause}`);
    }
    await setTimeout(pollMs);
  }
}
