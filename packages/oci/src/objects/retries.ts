// The retry policy for requests to an object store: exponential backoff with full jitter, so that
// requests that were throttled together do not retry together.

import { backoffMs } from "@sampan/env/backoff";

/** The total number of attempts. With the backoff below, they bridge an outage of about 10 seconds. */
export const attemptsMax = 7;
export const pauseMsMax = 10_000;

export interface RetryPauses {
  /** The maximum backoff before the first retry, after a failure and after throttling. */
  readonly failureMs: number;
  readonly throttleMs: number;
}

export const retryPauses: RetryPauses = { failureMs: 100, throttleMs: 500 };

export interface RetryOptions {
  /** Pauses between the attempts of a request. `retryPauses` suits AWS and Azure. */
  readonly pauses: RetryPauses;
  /** A request that fails later than this after its first failure is not retried. Default: no limit. */
  readonly retryWindowMs?: number;
  /** The total number of attempts. Default: 7. */
  readonly attempts?: number;
}

/** `attempt` is the number of failed attempts, from 1. `fraction` is random, 0 ≤ f < 1. */
export function retryPauseMs(firstMs: number, attempt: number, fraction: number): number {
  return Math.floor(backoffMs({ firstMs, maxMs: pauseMsMax, jitter: 1 }, attempt - 1, fraction));
}
