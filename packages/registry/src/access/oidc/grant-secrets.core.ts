// What a grant holds in encrypted form. A logout at the provider may revoke the tokens of that browser's
// sign-in, so a grant also has those of earlier sign-ins, for the person's other devices and CLI secret.

import type { Claims } from "../../base/index.ts";

export interface Tokens {
  readonly accessToken: string;
  readonly refreshToken: string | null;
  readonly idToken: string | null;
  /** When the access token expires, or null if the provider does not say. */
  readonly expiresMs: number | null;
}

export interface Secrets extends Tokens {
  /** The claims that only an ID token supplies. A refresh need not return a new ID token. */
  readonly idClaims: Claims;
  /** When the last ID token arrived. If it is unknown, the next refresh sets it. */
  readonly idClaimsMs?: number | undefined;
  /** Short hashes of the groups that the provider last listed. Release 0.3 stored none. */
  readonly groupHashes?: readonly string[];
  /** The nonce of the sign-in that the ID token belongs to. */
  readonly nonce?: string;
  /** The tokens of earlier sign-ins, newest first. */
  readonly spares?: readonly Spare[];
}

type Spare = Omit<Tokens, "idToken">;

/** A further sign-in drops the oldest. */
export const sparesMax = 5;

/**
 * Returns the spares of a sign-in that replaces `previous`. There are none if the sign-in may have lost a
 * group, because some providers answer an earlier token with the groups of its own sign-in.
 */
export function sparesFrom(previous: Secrets, groupHashes: readonly string[]): Spare[] {
  const current = new Set(groupHashes);
  if (!previous.groupHashes?.every((hash) => current.has(hash))) return [];
  const { refreshToken, expiresMs, spares = [] } = previous;
  // An access token can be large, and is used only if there is no refresh token.
  const accessToken = refreshToken === null ? previous.accessToken : "";
  return [{ accessToken, refreshToken, expiresMs }, ...spares].slice(0, sparesMax);
}

/**
 * Replaces revoked tokens with the newest spare, or returns null if there is none. The claims stay, because
 * those of an earlier sign-in may list groups that the person has left.
 */
export function withNextSpare({
  refreshToken,
  idClaims,
  idClaimsMs,
  spares = [],
}: Secrets): Secrets | null {
  // An access token may outlast the person's removal, so it cannot overrule a rejected refresh token.
  const [next, ...rest] = spares.filter(
    (spare) => refreshToken === null || spare.refreshToken !== null,
  );
  return next === undefined ? null : { ...next, idToken: null, idClaims, idClaimsMs, spares: rest };
}
