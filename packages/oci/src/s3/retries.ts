// The retry policy for S3 requests: exponential backoff with full jitter, so that requests that
// were throttled together do not retry together.

import type { S3ClientConfig } from "@aws-sdk/client-s3";
import { type Env, IoError } from "@sampan/env";
import { backoffMs } from "@sampan/env/backoff";

/**
 * The total number of attempts. With the backoff below, they bridge an outage of about 10 seconds.
 */
const attemptsMax = 7;
const pauseMsMax = 10_000;

export interface RetryPauses {
  /** The maximum backoff before the first retry, after a failure and after throttling. */
  readonly failureMs: number;
  readonly throttleMs: number;
}

export const retryPauses: RetryPauses = { failureMs: 100, throttleMs: 500 };

/** `attempt` is the number of failed attempts, from 1. `fraction` is random, 0 ≤ f < 1. */
export function retryPauseMs(firstMs: number, attempt: number, fraction: number): number {
  return Math.floor(backoffMs({ firstMs, maxMs: pauseMsMax, jitter: 1 }, attempt - 1, fraction));
}

type RetryStrategy = Extract<
  Exclude<S3ClientConfig["retryStrategy"], undefined>,
  { recordSuccess: unknown }
>;
type RetryToken = Awaited<ReturnType<RetryStrategy["acquireInitialRetryToken"]>>;

export interface RetryOptions {
  /** Pauses between the attempts of a request. `retryPauses` suits AWS. */
  readonly pauses: RetryPauses;
  /** A request that fails later than this after its first failure is not retried. Default: no limit. */
  readonly retryWindowMs?: number;
  /** The total number of attempts. Default: 7. */
  readonly attempts?: number;
}

/** The SDK classifies errors as retryable; this strategy sets the backoff and the limits. */
export function createRetries(
  { random, clock }: Pick<Env, "random" | "clock">,
  { pauses, attempts = attemptsMax, retryWindowMs = Number.POSITIVE_INFINITY }: RetryOptions,
): RetryStrategy {
  const firstFailuresMs = new WeakMap<RetryToken, number>();
  const token = (failures: number, delayMs: number): RetryToken => ({
    getRetryCount: () => failures,
    getRetryDelay: () => delayMs,
  });
  return {
    acquireInitialRetryToken: async () => token(0, 0),
    async refreshRetryTokenForRetry(last, failure) {
      const attempt = last.getRetryCount() + 1;
      const { error, errorType } = failure;
      const mayPass = errorType === "THROTTLING" || errorType === "TRANSIENT";
      const firstFailureMs = firstFailuresMs.get(last) ?? clock.monotonic();
      const isLate = clock.monotonic() - firstFailureMs > retryWindowMs;
      // The SDK throws the original error, regardless of what is thrown here.
      if (!mayPass || isLate || attempt >= attempts)
        throw error ?? new IoError("io", "the request was aborted");
      const firstMs = errorType === "THROTTLING" ? pauses.throttleMs : pauses.failureMs;
      const next = token(attempt, retryPauseMs(firstMs, attempt, random.fraction()));
      firstFailuresMs.set(next, firstFailureMs);
      return next;
    },
    recordSuccess: () => undefined,
  };
}
