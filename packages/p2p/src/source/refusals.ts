// What a source's response means. Only `Denied` and `Gone` withdraw cached content, and only after an
// `Outage` may a node respond from its records. Pure.

import type { Result } from "@sampan/env";
import type { Refusal, RefusalCause } from "./source.ts";

type Caused<Cause extends RefusalCause> = Refusal & { readonly cause: Cause };

/** The registry does not let this client read the repository. */
type Denied = Caused<"denied" | "wrong-login" | "login-required">;
/** The registry does not have the content, or serves it to no client. */
type Gone = Caused<"not-found" | "blocked">;
/** The registry has not decided: it has failed, or another host has responded in its place. */
type Outage = Caused<"outage" | "unconfirmed">;
/** A node has refused the request itself, and the registry may well be up. */
type Declined = Caused<"declined" | "too-large">;

export type SourceFailure = Denied | Gone | Outage | Declined;
export type SourceResponse<Content> = Result<Content, SourceFailure>;

const kinds: Readonly<Record<RefusalCause, "denied" | "gone" | "outage" | "declined">> = {
  denied: "denied",
  "wrong-login": "denied",
  "login-required": "denied",
  "not-found": "gone",
  blocked: "gone",
  outage: "outage",
  unconfirmed: "outage",
  declined: "declined",
  "too-large": "declined",
};

export function sourceFailure(cause: RefusalCause, status: number, message: string): SourceFailure {
  return { cause, status, challenge: null, message };
}

export function isCause(text: string): text is RefusalCause {
  return Object.hasOwn(kinds, text);
}

/** Returns the meaning of a status that comes from the registry itself. */
export function causeOfStatus(status: number): RefusalCause {
  if (status === 401 || status === 403) return "denied";
  if (status === 404) return "not-found";
  return status === 410 || status === 412 || status === 451 ? "blocked" : "outage";
}

export function causeOf({ cause, status }: Refusal): RefusalCause {
  return cause ?? causeOfStatus(status);
}

/** Returns true if the registry itself has refused. */
export function isDefinite(refusal: Refusal): boolean {
  return isDenial(refusal) || kinds[causeOf(refusal)] === "gone";
}

export function isDenial(refusal: Refusal): boolean {
  return kinds[causeOf(refusal)] === "denied";
}

export function isOutage(refusal: Refusal): boolean {
  return kinds[causeOf(refusal)] === "outage";
}

export function isWrongLogin(refusal: Refusal): boolean {
  return causeOf(refusal) === "wrong-login";
}

export function isLoginRequired(refusal: Refusal): boolean {
  return causeOf(refusal) === "login-required";
}

/** Returns true if either the image is blocked or deleted, or the client has lost its access. */
export function isHidden(refusal: Refusal): boolean {
  return (refusal.status === 403 || refusal.status === 404) && isDefinite(refusal);
}

export function isUnconfirmed(refusal: Refusal): boolean {
  return causeOf(refusal) === "unconfirmed";
}

export function isBlock(refusal: Refusal): boolean {
  return causeOf(refusal) === "blocked";
}
