// Gives the AWS SDK our retry policy (objects/retries.ts).

import type { S3ClientConfig } from "@aws-sdk/client-s3";
import { type Env, IoError } from "@sampan/env";
import { attemptsMax, type RetryOptions, retryPauseMs } from "../objects/retries.ts";

type RetryStrategy = Extract<
  Exclude<S3ClientConfig["retryStrategy"], undefined>,
  { recordSuccess: unknown }
>;
type RetryToken = Awaited<ReturnType<RetryStrategy["acquireInitialRetryToken"]>>;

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
