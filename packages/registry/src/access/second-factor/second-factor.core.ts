// Decides which logins need a second factor, and whether a code is accepted (ADR 0057).

import type { SecondFactorStep } from "../../base/index.ts";

/** A part of the user's record. */
export interface SecondFactor {
  /** Random. A session or a registry token is valid only for the factor that its login proved. */
  readonly id: string;
  /** The authenticator's key, sealed for `factorAddress`. */
  readonly sealed: string;
  /** The hashes of the unused recovery codes. */
  readonly recoveryHashes: readonly string[];
  /**
   * The time steps of the last accepted codes. A highest step would not do: one code that was
   * accepted while the clock was ahead would block all codes until that time.
   */
  readonly usedSteps: readonly number[];
  /** The wrong codes since the last accepted one, and the time of the latest. */
  readonly failures: number;
  readonly failedMs: number;
  /** Identifies the transaction that last accepted a code, so that a retry recognizes its own use. */
  readonly acceptedTs?: string;
}

export function factorAddress(userId: number): string {
  return `second factor ${userId}`;
}

interface Account {
  readonly admin: boolean;
  readonly external?: object;
  readonly secondFactor?: SecondFactor;
}

/**
 * Returns what a password login still lacks, or null. `required` is the setting
 * `second_factor_required`, and `provedId` is the factor whose code the login gave.
 */
export function missingStep(
  account: Account,
  required: string,
  provedId?: string,
): SecondFactorStep | null {
  if (account.external !== undefined) return null;
  if (account.secondFactor?.id !== provedId) return "code";
  const isRequired = required === "all" || (required === "admins" && account.admin);
  return isRequired && provedId === undefined ? "enrol" : null;
}

/** A typed code, read both as a recovery code and as an authenticator's. */
export interface Guess {
  readonly recoveryHash: string;
  /** The time step whose code it is, or null if it is not a current code. */
  readonly step: number | null;
}

export type Verdict =
  | { readonly type: "accepted" | "wrong"; readonly factor: SecondFactor }
  | { readonly type: "locked"; readonly waitMs: number };

const usedStepsMax = 32;
const freeFailures = 5;
const firstWaitMs = 30_000;
const waitMsMax = 24 * 60 * 60_000;

export function judge(factor: SecondFactor, { recoveryHash, step }: Guess, nowMs: number): Verdict {
  // A recovery code is too long to guess, so it works during a wait. A thief who has only the
  // password therefore cannot keep the owner out.
  if (factor.recoveryHashes.includes(recoveryHash)) {
    const recoveryHashes = factor.recoveryHashes.filter((hash) => hash !== recoveryHash);
    return { type: "accepted", factor: { ...factor, recoveryHashes, failures: 0 } };
  }
  const waitMs = remainingWaitMs(factor, nowMs);
  if (waitMs > 0) return { type: "locked", waitMs };
  if (step === null || factor.usedSteps.includes(step)) {
    return { type: "wrong", factor: { ...factor, failures: factor.failures + 1, failedMs: nowMs } };
  }
  const usedSteps = [...factor.usedSteps, step].slice(-usedStepsMax);
  return { type: "accepted", factor: { ...factor, usedSteps, failures: 0 } };
}

/** A failure far in the future was dated by a wrong clock, and causes no wait. */
function remainingWaitMs({ failures, failedMs }: SecondFactor, nowMs: number): number {
  if (failures < freeFailures) return 0;
  const waitMs = Math.min(firstWaitMs * 2 ** (failures - freeFailures), waitMsMax);
  return Math.abs(nowMs - failedMs) < waitMs ? failedMs + waitMs - nowMs : 0;
}
