// Tells apart the errors that have the same status and the same code in Harbor's format.

import type { SecondFactorStep } from "./second-factor.ts";

/** The code is in a header, so the body stays as Harbor's clients expect it. */
export const errorCodeHeader = "X-Sampan-Error-Code";

const errorCodes = [
  "wrong-password",
  "wrong-old-password",
  "wrong-code",
  "user-disabled",
  // The password is right, and the message says what else prevents the login.
  "login-refused",
  "second-factor-code",
  "second-factor-enrol",
  "cross-site",
  // The record no longer has the ETag in If-Match.
  "record-changed",
] as const;

export type ErrorCode = (typeof errorCodes)[number];

/** Returns the code of an error response, or null if it has none that is known. */
export function errorCodeOf(headers: { get(name: string): string | null }): ErrorCode | null {
  const sent = headers.get(errorCodeHeader.toLowerCase());
  return errorCodes.find((code) => code === sent) ?? null;
}

export function secondFactorStepOf(code: ErrorCode | null): SecondFactorStep | null {
  if (code === "second-factor-code") return "code";
  return code === "second-factor-enrol" ? "enrol" : null;
}
