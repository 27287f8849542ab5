// Tells apart the errors that have the same status and the same code in Harbor's format.

import { type SecondFactorStep, secondFactorStepIn } from "./second-factor.ts";

/** The code is in a header, so the body stays as Harbor's clients expect it. */
export const errorCodeHeader = "X-Sampan-Error-Code";

export type ErrorCode =
  | "wrong-password"
  | "wrong-old-password"
  | "wrong-code"
  | "user-disabled"
  /** The password is right, and the message says what else prevents the login. */
  | "login-refused"
  | `second-factor-${SecondFactorStep}`
  | "cross-site";

/** Releases up to 0.5.0 send only the message. The first row that matches gives the code. */
const olderMessages: readonly (readonly [ErrorCode, statuses: readonly number[], RegExp])[] = [
  ["wrong-password", [401], /^wrong /],
  ["wrong-old-password", [403], /^the old password is wrong/],
  ["wrong-code", [400, 401], /^the code is wrong /],
  ["user-disabled", [401], /^the user .* is disabled/],
  ["login-refused", [401], /^the (robot|user|code|login provider no longer) /],
  ["cross-site", [403], /^cross-site /],
];

/** Returns the code of an error response from any release, or null if it has none that is known. */
export function errorCodeOf(
  { status, headers }: { status: number; headers: { get(name: string): string | null } },
  message: string,
): ErrorCode | null {
  const sent = headers.get(errorCodeHeader.toLowerCase());
  if (sent === "second-factor-code" || sent === "second-factor-enrol") return sent;
  if (sent !== null) return olderMessages.find(([code]) => code === sent)?.[0] ?? null;
  const step = status === 401 ? secondFactorStepIn(message) : null;
  if (step !== null) return `second-factor-${step}`;
  const row = olderMessages.find(
    ([, all, pattern]) => all.includes(status) && pattern.test(message),
  );
  return row?.[0] ?? null;
}

export function secondFactorStepOf(code: ErrorCode | null): SecondFactorStep | null {
  if (code === "second-factor-code") return "code";
  return code === "second-factor-enrol" ? "enrol" : null;
}
