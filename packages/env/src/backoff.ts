// Exponential backoff. It is pure, so decisions in a core may use it. Callers decide what to retry.

export interface BackoffPolicy {
  /** The delay after the first failure. Each further failure doubles it. */
  readonly firstMs: number;
  /** The longest delay. */
  readonly maxMs: number;
  /** The share of the delay that is random: 1 gives 0 to 100%, and 0.5 gives 50 to 100%. */
  readonly jitter?: number;
}

/**
 * Returns the delay after a failed attempt. The first attempt is number 0. A policy with jitter
 * needs a random `fraction` from 0 to 1.
 */
export function backoffMs(policy: BackoffPolicy, attempt: number, fraction = 1): number {
  const { firstMs, maxMs, jitter = 0 } = policy;
  // A larger power could be Infinity, which times a first delay of 0 is not a number.
  const fullMs = Math.min(firstMs * 2 ** Math.min(attempt, 64), maxMs);
  return fullMs * (1 - jitter + jitter * fraction);
}
