// Maps management API failures to the statuses, codes and bodies that Harbor's clients expect.

import type { Tag } from "@sampan/oci/model";
import {
  type ApiErrors,
  type CommitFailure,
  type ErrorCode,
  errorCodeHeader,
} from "../../base/index.ts";
import type { AuthFailure } from "../auth/auth.ts";
import { basicChallenge } from "../auth/challenge.ts";
import type { ApiReply } from "./route.ts";

export const apiFailures = {
  "bad-request": { status: 400, code: "BAD_REQUEST" },
  unauthorized: { status: 401, code: "UNAUTHORIZED" },
  forbidden: { status: 403, code: "FORBIDDEN" },
  denied: { status: 403, code: "DENIED" },
  "not-found": { status: 404, code: "NOT_FOUND" },
  "method-not-allowed": { status: 405, code: "METHOD_NOT_ALLOWED" },
  conflict: { status: 409, code: "CONFLICT" },
  precondition: { status: 412, code: "PRECONDITION" },
  "too-large": { status: 413, code: "REQUEST_ENTITY_TOO_LARGE" },
  "unsupported-media-type": { status: 415, code: "BAD_REQUEST" },
  "too-many-requests": { status: 429, code: "TOO_MANY_REQUEST" },
  unavailable: { status: 503, code: "UNAVAILABLE" },
  unknown: { status: 500, code: "UNKNOWN" },
} as const satisfies Record<string, { readonly status: number; readonly code: string }>;

export type ApiFailure = keyof typeof apiFailures;

/** Builds any error except 401, which always needs a challenge. */
export function failed(
  failure: Exclude<ApiFailure, "unauthorized">,
  message: string,
  headers?: Readonly<Record<string, string>>,
): ApiReply {
  const body = errorsOf(failure, message);
  const { status } = apiFailures[failure];
  return headers === undefined ? { status, body } : { status, headers, body };
}

/**
 * A 401 must carry a challenge (RFC 9110, section 15.5.2), and clients send Basic only after one.
 */
export function unauthorized(message: string, challenge = basicChallenge): ApiReply {
  const headers = { "WWW-Authenticate": challenge };
  const { status } = apiFailures.unauthorized;
  return { status, headers, body: errorsOf("unauthorized", message) };
}

export function withCode(code: ErrorCode | undefined, reply: ApiReply): ApiReply {
  return code ? { ...reply, headers: { ...reply.headers, [errorCodeHeader]: code } } : reply;
}

/** An error whose body is prescribed by another specification, and is not in the usual format. */
export function foreignError(status: number, body: object): ApiReply {
  const headers = { "Content-Type": "application/json; charset=utf-8" };
  return { status, headers, body: JSON.stringify(body) };
}

function errorsOf(failure: ApiFailure, message: string): ApiErrors {
  return { errors: [{ code: apiFailures[failure].code, message }] };
}

export function authFailed(failure: AuthFailure): ApiReply {
  switch (failure.code) {
    case "unauthorized":
      return withCode(failure.errorCode, unauthorized(failure.message, failure.challenge));
    case "denied":
      return failed("forbidden", failure.message);
    case "too-many-requests":
      return failed(failure.code, failure.message, {
        "Retry-After": String(failure.retryAfterS),
      });
    case "unavailable":
      return failed(failure.code, failure.message, retrySoon);
  }
}

/**
 * As in Harbor, it is sent on every session response and required for changes (access/auth/sessions.ts).
 */
export const csrfHeader = "X-Harbor-CSRF-Token";

const retrySoon = { "Retry-After": "1" };

/** The response to a contended or undetermined commit. */
export function commitFailed(failure: CommitFailure): ApiReply {
  const message =
    failure.code === "contended"
      ? "the change conflicted with a concurrent change; try again"
      : "the commit result is unknown; check whether the change was applied before you retry";
  return failed("unavailable", message, retrySoon);
}

/** Scripts match on Harbor's wording from "configured as immutable" on. */
export function tagImmutable(tag: Tag, change: "updated" | "deleted" = "updated"): ApiReply {
  const message = `the tag ${tag} is configured as immutable, cannot be ${change}`;
  return failed("precondition", message);
}
