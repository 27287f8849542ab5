// Registry tokens: JWTs (RFC 7519) that list their bearer's permissions, with the claims of
// distribution's token specification and Harbor's issuer. They use ES256, because a check costs
// less than with RSA and the token is a third as long. All processes share the stored signing keys.

import type { Env, Result } from "@sampan/env";
import { ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { decodeJwt, decodeProtectedHeader, errors, jwtVerify, SignJWT } from "jose";
import type { CommitFailure } from "../../../base/index.ts";
import type { CredentialRef, TokenAccess } from "../identity.ts";
import { createTokenKeys, type TokenKey } from "./token-keys.ts";

export const tokenService = "harbor-registry";
const tokenIssuer = "harbor-token-issuer";
const tokenAlgorithm = "ES256";

/** Clocks of two registries may differ by this much. */
const clockSkewS = 10;

export interface IssuedToken {
  readonly token: string;
  readonly expiresInS: number;
  /** Milliseconds since the epoch. */
  readonly issuedMs: number;
}

/** A client that needs its own kind of refusal, and identifies itself only to the token service. */
export type TokenClient = "oras-py";

export interface TokenGrant {
  /** Null for an anonymous token. */
  readonly user: string | null;
  /**
   * The credential that obtained the token, so that revoking it revokes the token. Null if there
   * was none.
   */
  readonly credentialRef: CredentialRef | null;
  readonly access: readonly TokenAccess[];
  /** It grants nothing, and only `peekToken` returns it. */
  readonly client?: TokenClient | undefined;
}

export interface VerifiedToken extends TokenGrant {
  /** Milliseconds since the epoch. */
  readonly expiresMs: number;
}

export interface Tokens {
  issue(grant: TokenGrant, lifeS: number): Promise<Result<IssuedToken, CommitFailure>>;
  /** Returns null if the token is forged, expired, malformed or meant for another service. */
  verify(token: string): Promise<VerifiedToken | null>;
  /** Returns false if the key of a token that was verified earlier has ended since. */
  hasValidKey(token: string): Promise<boolean>;
  /** Makes the next call read the keys from the store. */
  revalidate(): void;
}

export function createTokens(env: Env, deps: { readonly store: Store }): Tokens {
  const keys = createTokenKeys(env, deps.store);
  const keyOf = async (token: string): Promise<TokenKey | null> => {
    const id = keyIdOf(token);
    return id === null ? null : keys.find(id);
  };
  return {
    async issue(grant, lifeS) {
      const key = await keys.active();
      return key.ok ? ok(await sign(env, key.value, { grant, lifeS })) : key;
    },
    async verify(token) {
      const key = await keyOf(token);
      return key && check(env, key, token);
    },
    hasValidKey: async (token) => (await keyOf(token)) !== null,
    revalidate: keys.revalidate,
  };
}

function keyIdOf(token: string): string | null {
  try {
    const { alg, kid } = decodeProtectedHeader(token);
    return alg === tokenAlgorithm && typeof kid === "string" ? kid : null;
  } catch {
    return null;
  }
}

async function sign(
  env: Env,
  key: TokenKey,
  { grant, lifeS }: { readonly grant: TokenGrant; readonly lifeS: number },
): Promise<IssuedToken> {
  const issuedMs = env.clock.now();
  const issuedS = Math.floor(issuedMs / 1000);
  const { access, credentialRef, client } = grant;
  const token = await new SignJWT({ access, basis: credentialRef ?? undefined, client })
    .setProtectedHeader({ alg: tokenAlgorithm, typ: "JWT", kid: key.id })
    .setIssuer(tokenIssuer)
    .setAudience(tokenService)
    .setSubject(grant.user ?? "")
    .setIssuedAt(issuedS)
    .setNotBefore(issuedS - clockSkewS)
    .setExpirationTime(issuedS + lifeS)
    .setJti(env.random.uuid())
    .sign(key.privateKey);
  return { token, expiresInS: lifeS, issuedMs };
}

async function check(env: Env, key: TokenKey, token: string): Promise<VerifiedToken | null> {
  try {
    const { payload } = await jwtVerify(token, key.publicKey, {
      algorithms: [tokenAlgorithm],
      issuer: tokenIssuer,
      audience: tokenService,
      currentDate: new Date(env.clock.now()),
      requiredClaims: ["exp", "sub"],
    });
    const { sub = "", exp = 0, access } = payload;
    const credentialRef =
      payload["basis"] === undefined ? null : (payload["basis"] as CredentialRef);
    // A user token from an older release has no `basis` claim. Rejecting it makes the client
    // request a new one.
    if (sub !== "" && credentialRef === null) return null;
    return { user: sub || null, credentialRef, access: readAccess(access), expiresMs: exp * 1000 };
  } catch (error) {
    if (error instanceof errors.JOSEError) return null;
    throw error;
  }
}

export interface TokenHints {
  readonly isAnonymous: boolean;
  readonly client: TokenClient | null;
}

/**
 * Reads a token without verifying it, so the result may choose the form of a refusal and nothing else.
 * Returns null if the token is malformed.
 */
export function peekToken(token: string): TokenHints | null {
  try {
    const { sub, client } = decodeJwt(token);
    return { isAnonymous: sub === "", client: client === "oras-py" ? client : null };
  } catch (error) {
    if (error instanceof errors.JOSEError) return null;
    throw error;
  }
}

// The signature proves the origin, but an older release may have written another format.
function readAccess(value: unknown): TokenAccess[] {
  return Array.isArray(value) ? value.filter(isAccess) : [];
}

function isAccess(value: unknown): value is TokenAccess {
  if (typeof value !== "object" || value === null) return false;
  const { type, name, actions } = value as Partial<Record<keyof TokenAccess, unknown>>;
  return typeof type === "string" && typeof name === "string" && Array.isArray(actions);
}
