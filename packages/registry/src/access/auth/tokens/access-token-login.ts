// Login with a personal access token in place of a password: `sampan_pat_USER_TOKEN_SECRET`. The
// two ids locate the record directly, and secret scanners can match the prefix. The secret is
// generated and too long to brute-force, so a wrong one is not throttled and a check takes
// microseconds.

import { AssertionError, type Env, errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { secretFingerprint, withSnapshot } from "../../../base/index.ts";
import {
  type AccessToken,
  findAccessToken,
  hasEnded,
  noteUse,
} from "../../logins/access-tokens.store.ts";
import { findUserById, type User } from "../../users/users.store.ts";
import { accountIdentity, type Identity } from "../identity.ts";
import { isRightSecret, makeRobotSecret } from "../robots/robot-secrets.ts";
import type { SecretLogin } from "../verification/secret-login.ts";

const grammar = /^sampan_pat_(\d{1,10})_(\d{1,10})_([A-Za-z0-9]{24})$/;

/** Only the hash is stored. `show` formats the token, which the user sees once. */
export function makeAccessToken(env: Env): {
  readonly hash: string;
  show(token: AccessToken): string;
} {
  const { secret, hash } = makeRobotSecret(env);
  return { hash, show: ({ userId, id }) => `sampan_pat_${userId}_${id}_${secret}` };
}

export function createAccessTokenLogin(
  env: Env,
  { store }: { readonly store: Store },
): SecretLogin {
  return async ({ user: name, password }) => {
    const match = grammar.exec(password);
    if (match === null) return null;
    const [, userId, id, secret = ""] = match;
    const found = await readToken(store, Number(userId), Number(id));
    if (found === null || !isRightSecret(secret, found.token.secretHash)) return "wrong";
    const { user, token } = found;
    const isOwn = name === user.name || name.toLowerCase() === user.email.toLowerCase();
    const nowMs = env.clock.now();
    if (!isOwn || hasEnded(token, nowMs)) {
      const reason = isOwn ? "expired token" : "token of another user";
      env.log.info("login refused", { user: user.name, token: token.name, reason });
      return "wrong";
    }
    if (user.disabled) return { code: "user-disabled", user: user.name };
    await noteUse(store, token, nowMs).catch((error: unknown) => unnoted(env, error));
    return tokenIdentity(user, token);
  };
}

/**
 * Logs a failure to record a credential's last use. Pulls and deletions must work on a full disk.
 */
export function unnoted(env: Env, error: unknown): void {
  if (error instanceof AssertionError) throw error;
  env.log.warn("cannot record the last use of an access token", { error: errorMessage(error) });
}

async function readToken(
  store: Store,
  userId: number,
  id: number,
): Promise<{ readonly user: User; readonly token: AccessToken } | null> {
  return withSnapshot(store, async (snapshot) => {
    const token = await findAccessToken(snapshot, userId, id);
    const user = token === null ? null : await findUserById(snapshot, userId);
    return token === null || user === null ? null : { user, token };
  });
}

/** Returns the identity of the token's user, restricted by the token's limit. */
export function tokenIdentity(user: User, token: AccessToken): Identity {
  const stamp = secretFingerprint(token.secretHash);
  const credentialRef = {
    type: "access-token",
    userId: user.id,
    tokenId: token.id,
    stamp,
  } as const;
  const expiry = token.expiresMs === null ? {} : { expiresMs: token.expiresMs };
  const identity = { ...accountIdentity(user, credentialRef), ...expiry };
  if (token.limit === null) return identity;
  return { ...identity, admin: false, limit: { ...token.limit, admin: identity.admin } };
}
