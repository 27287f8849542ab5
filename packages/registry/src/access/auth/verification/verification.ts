// Verifies an `Authorization` header and returns the identity. Verified credentials are cached, and
// only their records are reread periodically (revalidation.ts). Concurrent requests with the same
// credential share one verification.

import type { Env, Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type CommitFailure, type LoginFailureReason, withSnapshot } from "../../../base/index.ts";
import type { AccountUses } from "../account-uses.ts";
import type { AccountRefused, ProviderUnavailable } from "../external/external-logins.ts";
import type { Rechecks } from "../external/external-rechecks.ts";
import type { IdTokenLogin } from "../external/id-token-login.ts";
import { externalRefOf, type Identity, type UserDisabled } from "../identity.ts";
import type { PasswordLogin } from "../passwords/password-login.ts";
import type { Tokens } from "../tokens/tokens.ts";
import { createCredentialCache, createCredentialKeys, revalidateMs } from "./credential-cache.ts";
import { parseAuthorization } from "./credentials.ts";
import type { FailedLogins } from "./failed-logins.ts";
import { type PasswordAlone, refusePasswordAlone, reportPasswordAlone } from "./password-alone.ts";
import { identityNow } from "./revalidation.ts";
import type { BasicCredentials, RobotEnded, SecretLogin, WorkloadFailure } from "./secret-login.ts";

export type VerifyFailure =
  /**
   * A wrong, expired or forged credential. `other` is an unsupported scheme or a malformed header.
   */
  | { readonly code: "wrong"; readonly scheme: "basic" | "bearer" | "other" }
  | PasswordAlone
  | RobotEnded
  | UserDisabled
  | AccountRefused
  | ProviderUnavailable
  | WorkloadFailure
  | { readonly code: "too-many"; readonly retryAfterS: number }
  | CommitFailure;

export type Verified = Result<Identity, VerifyFailure>;

export interface Verification {
  /** Returns synchronously for a recently validated credential. Hot path. */
  verify(authorization: string, clientAddress: string | null): Verified | Promise<Verified>;
  /** Like `verify`, for a login that asks for a code next. A password alone is then no failed login. */
  verifyFirstStep(
    authorization: string,
    clientAddress: string | null,
  ): Verified | Promise<Verified>;
  /** Forces every cached credential to be revalidated before its next use. */
  revalidate(): void;
  /** Clears cached rejections. Call it after setting a password or re-enabling an account. */
  forgetWrong(): void;
}

/** How long a correct password is cached, unless it changes. */
const rightCachedMs = 60 * 60_000;
/**
 * A wrong password is cached only briefly, because a change in another process may make it correct.
 */
const wrongCachedMs = 10_000;

export interface VerificationDeps {
  readonly store: Store;
  readonly tokens: Tokens;
  readonly secrets: readonly SecretLogin[];
  readonly passwords: PasswordLogin;
  readonly idTokens: IdTokenLogin;
  readonly rechecks: Rechecks;
  readonly failedLogins: Pick<FailedLogins, "record">;
  readonly uses: Pick<AccountUses, "record">;
}

export function createVerification(env: Env, deps: VerificationDeps): Verification {
  const keyOf = createCredentialKeys(env);
  // Separate caches, because an attacker can produce any number of tokens and wrong passwords.
  const right = createCredentialCache<Known>(env);
  const wrong = createCredentialCache<VerifyFailure>(env);
  const tokens = createCredentialCache<Known>(env);
  const inFlight = new Map<string, InFlightCheck>();
  /** Incremented by `revalidate`. */
  let changes = 0;

  const freshness = (): Freshness => ({
    changes,
    freshUntilMs: env.clock.monotonic() + revalidateMs,
  });

  async function afresh(key: string, presented: Presented): Promise<Verified> {
    const credentials = parseAuthorization(presented.authorization);
    if (credentials === null) return err({ code: "wrong", scheme: "other" });
    const asOf = freshness();
    if (credentials.type === "bearer") {
      const verified = await verifyToken(env, deps, credentials.token);
      if (!verified.ok) return verified;
      const { signed, forMs } = verified.value;
      const confirmed = await confirm(verified.value.identity, signed);
      if (!confirmed.ok) return confirmed;
      tokens.set(key, { identity: confirmed.value, verified: signed, ...asOf }, forMs);
      return confirmed;
    }
    const bySecret = await verifySecret(deps, credentials);
    const login = bySecret ?? (await verifyPassword(deps, credentials, presented.clientAddress));
    const verified = login.ok ? await confirm(login.value, login.value) : login;
    if (verified.ok) {
      const identity = verified.value;
      // Only the directory knows whether a password has changed, so it is asked again.
      const isDirectory =
        identity.type === "user" &&
        identity.external !== undefined &&
        identity.credentialRef?.type === "password";
      const forMs = isDirectory ? deps.rechecks.intervalMs : rightCachedMs;
      const passwordOf = bySecret === null ? credentials.user : undefined;
      right.set(key, { identity, verified: identity, passwordOf, ...asOf }, forMs);
      return verified;
    }
    if (isRefusal(verified.error)) wrong.set(key, verified.error, wrongCachedMs);
    const reason = auditedReason(verified.error);
    const { clientAddress } = presented;
    if (reason !== null)
      deps.failedLogins.record({ name: credentials.user, clientAddress, reason });
    return verified;
  }

  /** Rereads the credential's records. One that is no longer valid is verified from scratch. */
  async function again(key: string, known: Known, presented: Presented): Promise<Verified> {
    const asOf = freshness();
    const [identity, isRevoked] = await Promise.all([
      readIdentity(env, deps.store, known.verified),
      hasLostKey(deps.tokens, known.verified, presented),
    ]);
    if (identity === null || isRevoked) {
      right.delete(key);
      tokens.delete(key);
      return afresh(key, presented);
    }
    const confirmed = await confirm(identity, known.verified);
    if (confirmed.ok) Object.assign(known, { identity: confirmed.value, ...asOf });
    return confirmed;
  }

  /** Applies the provider's view of an external user. `signed` has all grants of a token. */
  async function confirm(identity: Identity, signed: Identity): Promise<Verified> {
    const external = externalRefOf(identity);
    const standing = external === null ? "unchanged" : await deps.rechecks.standing(external);
    if (standing === "unchanged") return ok(identity);
    const isToken = identity.type === "token";
    const invalid = err({ code: "wrong", scheme: isToken ? "bearer" : "basic" } as const);
    // The client of a registry token gets a challenge, and learns the cause from the token service.
    if (standing !== "changed") return isToken ? invalid : err(standing);
    const changed = await readIdentity(env, deps.store, signed);
    return changed === null ? invalid : ok(changed);
  }

  function verify(authorization: string, clientAddress: string | null, hasWaited = false) {
    const key = keyOf(authorization);
    const known = tokens.get(key) ?? right.get(key);
    const refusal = known?.passwordOf && deps.passwords.admit(known.passwordOf, clientAddress);
    if (refusal) return err(refusal);
    if (known !== undefined && isFresh(known)) return ok(known.identity);
    const failure = wrong.get(key);
    if (failure !== undefined) return err(failure);
    const same = inFlight.get(key);
    const presented = { authorization, clientAddress };
    // After one wait, any verification in flight began after this request did.
    if (same !== undefined) return join(same, presented, hasWaited || isFresh(same));
    const verifying = known === undefined ? afresh(key, presented) : again(key, known, presented);
    const verified = verifying.then(recordUse).finally(() => inFlight.delete(key));
    inFlight.set(key, { verified, clientAddress, ...freshness() });
    return verified;
  }

  function recordUse(verified: Verified): Verified {
    if (verified.ok) deps.uses.record(verified.value);
    return verified;
  }

  const isFresh = (known: Freshness): boolean =>
    known.changes === changes && env.clock.monotonic() < known.freshUntilMs;

  // Shares a verification in flight, but not permissions that may be out of date, or a rate-limit
  // failure that belongs to another client.
  async function join(
    same: InFlightCheck,
    presented: Presented,
    isCurrent: boolean,
  ): Promise<Verified> {
    const verified = await same.verified;
    const isOthers = same.clientAddress !== presented.clientAddress;
    const applies = verified.ok ? isCurrent : verified.error.code !== "too-many" || !isOthers;
    return applies ? verified : verify(presented.authorization, presented.clientAddress, true);
  }

  return {
    verify: reportingPasswordAlone(env, deps, verify),
    verifyFirstStep: verify,
    revalidate() {
      changes += 1;
    },
    forgetWrong: () => wrong.clear(),
  };
}

/** A result from the cache is not reported, which bounds the writes that a client can cause. */
function reportingPasswordAlone(
  env: Env,
  deps: VerificationDeps,
  verify: Verification["verify"],
): Verification["verify"] {
  return (authorization, clientAddress) => {
    const verifying = verify(authorization, clientAddress);
    if (!(verifying instanceof Promise)) return verifying;
    return verifying.then(async (verified) => {
      if (!verified.ok && verified.error.code === "password-alone") {
        await reportPasswordAlone(env, deps, verified.error, clientAddress);
      }
      return verified;
    });
  };
}

/** Returns true if the same credential will fail again until an account changes. */
function isRefusal(failure: VerifyFailure): boolean {
  const { code } = failure;
  // A login in the browser restores an external user at once.
  if (code === "user-disabled" && failure.cause !== undefined) return false;
  return ["wrong", "password-alone", "robot-ended", "user-disabled"].includes(code);
}

/** Returns null for a failure of the store or the provider, and for a login that may still succeed. */
function auditedReason(failure: VerifyFailure): LoginFailureReason | null {
  switch (failure.code) {
    case "wrong":
    case "workload-refused":
      return "wrong";
    case "robot-ended":
      return failure.how;
    case "user-disabled":
    case "account-refused":
      return "disabled";
    case "too-many":
      return "throttled";
    case "password-alone":
    case "provider-unavailable":
    case "issuer-unavailable":
    case "contended":
    case "undetermined":
      return null;
  }
}

/** A cache entry, updated in place on revalidation. */
interface Known extends Freshness {
  /** The identity with its current permissions. */
  identity: Identity;
  /** The identity as first verified; for a token, with all of its signed grants. */
  readonly verified: Identity;
  /** The login name, if the secret is one that could be guessed. */
  readonly passwordOf?: string | undefined;
}

interface Freshness {
  /** The value of the change counter before the records were read. */
  changes: number;
  freshUntilMs: number;
}

interface Presented {
  readonly authorization: string;
  readonly clientAddress: string | null;
}

interface InFlightCheck extends Freshness {
  readonly verified: Promise<Verified>;
  readonly clientAddress: string | null;
}

async function readIdentity(env: Env, store: Store, before: Identity): Promise<Identity | null> {
  return withSnapshot(store, (snapshot) => identityNow(snapshot, before, env.clock.now()));
}

/** Returns true for a token whose key has ended. A scanner may send its token as a password. */
async function hasLostKey(
  tokens: Tokens,
  identity: Identity,
  presented: Presented,
): Promise<boolean> {
  const isScanner = identity.type === "robot" && identity.credentialRef?.type === "scanner";
  const sent =
    identity.type === "token" || isScanner ? parseAuthorization(presented.authorization) : null;
  if (sent === null) return false;
  return !(await tokens.hasValidKey(sent.type === "bearer" ? sent.token : sent.password));
}

interface VerifiedIdentity {
  readonly identity: Identity;
  /** The identity with all of the token's signed grants. */
  readonly signed: Identity;
  readonly forMs: number;
}

async function verifyToken(
  env: Env,
  { tokens, store, idTokens }: VerificationDeps,
  token: string,
): Promise<Result<VerifiedIdentity, VerifyFailure>> {
  const verified = await tokens.verify(token);
  const wrong = err({ code: "wrong", scheme: "bearer" } as const);
  if (verified === null) {
    const login = await idTokens(token);
    return login === null ? wrong : ok({ ...login, signed: login.identity });
  }
  const { user, credentialRef, access, expiresMs } = verified;
  const granted = { type: "token", name: user, access } as const;
  const signed: Identity = credentialRef === null ? granted : { ...granted, credentialRef };
  const identity = await readIdentity(env, store, signed);
  if (identity === null) return wrong;
  return ok({ identity, signed, forMs: expiresMs - env.clock.now() });
}

const wrongBasic = err({ code: "wrong", scheme: "basic" } as const);

/** Returns null if the credentials have to be checked as a password. */
async function verifySecret(
  { secrets }: VerificationDeps,
  credentials: BasicCredentials,
): Promise<Verified | null> {
  for (const login of secrets) {
    const found = await login(credentials);
    if (found === "wrong") return wrongBasic;
    if (found !== null) return "code" in found ? err(found) : ok(found);
  }
  return null;
}

async function verifyPassword(
  { passwords, store }: VerificationDeps,
  { user: name, password }: BasicCredentials,
  clientAddress: string | null,
): Promise<Verified> {
  const login = await passwords.login({ name, password, clientAddress });
  if (!login.ok) return login.error.code === "wrong" ? wrongBasic : err(login.error);
  const refusal = await refusePasswordAlone(store, login.value);
  return refusal === null ? login : err(refusal);
}
