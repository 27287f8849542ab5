// Classifies the failures of a source, and paces the retries of those that may pass.

import { type Clock, errorCode, IoError, type Result } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";
import { SourceWait, type Waiter, waitOf } from "../files/waits.ts";
import type { Refusal } from "../source/source.ts";

/** The limit on consecutive attempts that receive nothing. An announced wait does not count. */
export const attemptsMax = 5;
const backoff = { firstMs: 250, maxMs: Number.POSITIVE_INFINITY };

const transientStatuses = new Set([408, 429, 500, 502, 503, 504]);
const networkCodes = new Set(["unreachable", "stalled", "interrupted"]);

/** Throws a refusal as IoError `unavailable` if a retry may help, and otherwise as `refused`. */
export function accepted<Value>(answer: Result<Value, Refusal>): Value {
  if (answer.ok) return answer.value;
  const { status, message } = answer.error;
  const remedy = status === 401 ? "; pass credentials with --header or in the URL" : "";
  const code = transientStatuses.has(status) ? "unavailable" : "refused";
  throw waitOf(answer.error) ?? new IoError(code, message + remedy);
}

export function isNetworkFailure(error: unknown): boolean {
  return networkCodes.has(errorCode(error) ?? "");
}

export function isTransient(error: unknown): boolean {
  return isNetworkFailure(error) || errorCode(error) === "unavailable";
}

export function backOff(clock: Clock, failures: number, signal: AbortSignal): Promise<void> {
  return clock.sleep(backoffMs(backoff, failures - 1), signal);
}

export async function withRetries<Value>(
  { clock, waiter }: { readonly clock: Clock; readonly waiter: Waiter },
  signal: AbortSignal,
  attempt: () => Promise<Value>,
): Promise<Value> {
  for (let failures = 0, waitedMs = 0; ; ) {
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof SourceWait) waitedMs = await waiter.wait(error, waitedMs, signal);
      else if (!isTransient(error) || ++failures === attemptsMax) throw error;
      else await backOff(clock, failures, signal);
    }
  }
}
