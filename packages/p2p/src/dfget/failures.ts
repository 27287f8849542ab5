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

class Refused extends IoError {
  readonly refusal: Refusal;

  constructor(refusal: Refusal) {
    const remedy = refusal.status === 401 ? "; pass credentials with --header or in the URL" : "";
    super("refused", refusal.message + remedy);
    this.refusal = refusal;
  }
}

/** Throws a refusal as IoError `unavailable` if a retry may help, and otherwise as `refused`. */
export function accepted<Value>(answer: Result<Value, Refusal>): Value {
  if (answer.ok) return answer.value;
  const { status, message } = answer.error;
  const wait = waitOf(answer.error);
  if (wait) throw wait;
  throw transientStatuses.has(status)
    ? new IoError("unavailable", message)
    : new Refused(answer.error);
}

/** Replaces the remedy in a refusal, for a source with its own kind of login. */
export function withRemedy(error: unknown, remedyFor: (status: number) => string): unknown {
  if (!(error instanceof Refused)) return error;
  return new IoError(error.code, error.refusal.message + remedyFor(error.refusal.status));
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
  for (let failures = 0, waitedMs = 0; ;) {
    try {
      return await attempt();
    } catch (error) {
      if (error instanceof SourceWait) waitedMs = await waiter.wait(error, waitedMs, signal);
      else if (!isTransient(error) || ++failures === attemptsMax) throw error;
      else await backOff(clock, failures, signal);
    }
  }
}
