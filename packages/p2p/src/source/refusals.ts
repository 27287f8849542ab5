// Classifies refusals. Only a definite one withdraws cached content; any other is an outage, unless
// a node has declined the request itself. Pure.
//
// A refusal reaches an agent as a status and a message, so the texts here must not change.

import type { Refusal } from "./source.ts";

/** With these texts, the status comes from a node itself, and the registry may well be up. */
export const declinedText = {
  notAllowed: "is not in the list of allowed registries",
  elsewhere: "pull from it directly",
  busy: "too many requests: this node already has",
  tooLarge: "the manifest is too large to relay",
  differentHosts: "give both the same --upstreams",
} as const;

const declinedTexts: readonly string[] = [
  ...Object.values(declinedText),
  // The same in release 0.1.0.
  "is not among the registries that are read here",
  "the node has to ask it itself",
  "questions open already",
  "ask the registry itself",
];

/** With these texts, a service on the way has failed. The client still gets the original status. */
export const failedText = {
  tokenService: "the token service is unavailable",
  intermediary: "from a proxy or a redirect target",
} as const;

/** With this text, the login itself is wrong, whichever repository it asks for. */
export const wrongLoginText = "the token service has refused the login";
/** With this text, only the body of a GET can show whether the refusal is the registry's. */
export const unconfirmedText = "to a HEAD request";

/** The client may not read the repository. */
const deniedStatuses: readonly number[] = [401, 403];
/** Nobody may read the image: it is deleted for good, or blocked by a pull policy or by law. */
const blockedStatuses: readonly number[] = [410, 412, 451];
const definiteStatuses: readonly number[] = [...deniedStatuses, 404, ...blockedStatuses];

/** Returns true if the registry itself has said no. */
export function isDefinite(refusal: Refusal): boolean {
  const isFailure = Object.values(failedText).some((text) => refusal.message.includes(text));
  return hasDefiniteStatus(refusal) && !isFailure && !isDeclined(refusal);
}

export function hasDefiniteStatus({ status }: Pick<Refusal, "status">): boolean {
  return definiteStatuses.includes(status);
}

export function isDenial(refusal: Refusal): boolean {
  return deniedStatuses.includes(refusal.status) && isDefinite(refusal);
}

export function isWrongLogin(refusal: Refusal): boolean {
  return isDenial(refusal) && refusal.message.includes(wrongLoginText);
}

/** Returns true if either the image is blocked or deleted, or the client has lost its access. */
export function isHidden(refusal: Refusal): boolean {
  return (refusal.status === 403 || refusal.status === 404) && isDefinite(refusal);
}

export function isUnconfirmed(refusal: Refusal): boolean {
  return !isDefinite(refusal) && refusal.message.includes(unconfirmedText);
}

export function isBlock(refusal: Refusal): boolean {
  return blockedStatuses.includes(refusal.status) && isDefinite(refusal);
}

export function isOutage(refusal: Refusal): boolean {
  return !isDefinite(refusal) && !isDeclined(refusal);
}

function isDeclined({ message }: Refusal): boolean {
  return declinedTexts.some((text) => message.includes(text));
}
