// Personal access tokens. Each has a name, an expiry and all or some of its user's permissions.
// They are stored under their user and deleted with it.

import { err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  createOutbox,
  fields,
  isSequenceNumber,
  json,
  type Limit,
  lineUpForNumber,
  nextNumber,
  type Outbox,
  readable,
  runTransaction,
  savedLoginDescription,
  secretFingerprint,
  table,
  u32,
} from "../../base/index.ts";
import { findUserById, type User, userKeys } from "../users/users.store.ts";

/** Per user. Expired tokens count until they are deleted or replaced. */
export const accessTokensMax = 100;

export interface AccessToken {
  readonly userId: number;
  readonly id: number;
  readonly name: string;
  readonly description: string;
  /** Null if the token has all of its user's permissions. */
  readonly limit: Limit | null;
  /** In the format of access/auth/robots/robot-secrets.ts. Never logged. */
  readonly secretHash: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  /** Null if the token never expires. */
  readonly expiresMs: number | null;
  /** A time on the day of its last use, or null if it was never used. */
  readonly usedMs: number | null;
}

/** `birthTs` identifies the creating transaction, so that a retry recognizes its own token. */
type TokenRecord = AccessToken & { readonly birthTs: string };

export const accessTokens = table({
  prefix: "Sx",
  key: fields({ userId: u32, id: u32 }),
  value: json<TokenRecord>(),
  name: "the access token",
  repair: "delete",
});

export async function findAccessToken(
  reader: Reader,
  userId: number,
  id: number,
): Promise<AccessToken | null> {
  if (!isSequenceNumber(userId) || !isSequenceNumber(id)) return null;
  return accessTokens.get(reader, { userId, id });
}

/** Returns the tokens in order of creation. A damaged token opens nothing, so by default it is left out. */
export async function listAccessTokens(
  reader: Reader,
  userId: number,
  tokens = accessTokens.readable,
): Promise<AccessToken[]> {
  const rows = await tokens.scan(reader, accessTokens.range({ userId }), {
    limit: accessTokensMax,
  });
  return rows.map(({ value }) => value);
}

export type AccessTokenFailure =
  | { readonly code: "user-unknown" }
  /** The password or factor of the caller has changed, or the user was disabled, since the login. */
  | { readonly code: "login-ended" }
  /** An unexpired token has this name. */
  | { readonly code: "token-exists" }
  /** The user already has `accessTokensMax` tokens. */
  | { readonly code: "tokens-too-many" }
  | { readonly code: "token-unknown" };

export type AccessTokenCreation = Omit<AccessToken, "id" | "createdMs" | "usedMs"> & Actor;

/** Creates a token, replacing an expired one with the same name. */
export function createAccessToken(
  store: Store,
  { actor, nowMs, ...given }: AccessTokenCreation,
  login: { readonly stamp: string; readonly factorId?: string | undefined } | null = null,
): Promise<Result<AccessToken, AccessTokenFailure | CommitFailure>> {
  const { userId, name } = given;
  return runTransaction<AccessToken, AccessTokenFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, tokenSequence, attempt);
    const user = await findUserById(transaction, userId);
    if (user === null) return err({ code: "user-unknown" });
    const range = accessTokens.range({ userId });
    const entries = await transaction.scan(range, { limit: accessTokensMax });
    const taken = entries
      .flatMap(({ value }) => readable(value, accessTokens.decode) ?? [])
      .find((one) => one.name === name);
    if (taken !== undefined && attempt.isOurs(BigInt(taken.birthTs))) return ok(taken);
    // The login may come from a cache, and a token must not outlive a revocation that came first.
    const isCurrent =
      login === null ||
      (login.stamp === secretFingerprint(user.passwordHash) &&
        login.factorId === user.secondFactor?.id);
    if (user.disabled || !isCurrent) return err({ code: "login-ended" });
    if (taken !== undefined && !hasEnded(taken, nowMs)) return err({ code: "token-exists" });
    if (taken !== undefined) accessTokens.delete(transaction, taken);
    else if (entries.length === accessTokensMax) return err({ code: "tokens-too-many" });
    // Conflicts with a concurrent deletion of the user or a new password, which would miss the new token.
    await transaction.lock(userKeys(user));
    const id = await nextNumber(transaction, tokenSequence);
    const token: AccessToken = { ...given, id, createdMs: nowMs, usedMs: null };
    accessTokens.put(transaction, token, { ...token, birthTs: String(transaction.startTs) });
    addEvent(transaction, { actor, nowMs }, { operation: "create", name: `${user.name}/${name}` });
    return ok(token);
  });
}

const tokenSequence = "access-token-id";

export function hasEnded({ expiresMs }: AccessToken, nowMs: number): boolean {
  return expiresMs !== null && expiresMs <= nowMs;
}

export function deleteAccessToken(
  store: Store,
  { userId, id, actor, nowMs }: { readonly userId: number; readonly id: number } & Actor,
): Promise<Result<null, AccessTokenFailure | CommitFailure>> {
  return runTransaction<null, AccessTokenFailure>(store, async (transaction, attempt) => {
    const token = await findAccessToken(transaction, userId, id);
    if (token === null) return attempt.mayBeDone ? ok(null) : err({ code: "token-unknown" });
    const user = await findUserById(transaction, userId);
    accessTokens.delete(transaction, { userId, id });
    const name = `${user?.name ?? userId}/${token.name}`;
    addEvent(transaction, { actor, nowMs }, { operation: "delete", name });
    return ok(null);
  });
}

/** Revokes the tokens that `sampan login` saved. The transaction must also write the user's record. */
export async function deleteSavedLogins(
  transaction: Transaction,
  outbox: Outbox,
  user: User,
): Promise<void> {
  for (const token of await listAccessTokens(transaction, user.id)) {
    if (token.description !== savedLoginDescription) continue;
    accessTokens.delete(transaction, token);
    const name = `${user.name}/${token.name}`;
    outbox.add({
      type: "managed",
      resource: "access-token",
      operation: "delete",
      name,
      project: null,
    });
  }
}

/** Returns the keys of all tokens of a user, for the user's deletion. */
export async function accessTokenKeys(reader: Reader, userId: number): Promise<readonly Key[]> {
  const options = { limit: accessTokensMax, keysOnly: true };
  return (await reader.scan(accessTokens.range({ userId }), options)).map(({ key }) => key);
}

const dayMs = 24 * 60 * 60_000;

/** Records the last use, at most once a day, which is precise enough to find unused tokens. */
export async function noteUse(store: Store, token: AccessToken, nowMs: number): Promise<void> {
  const isNoted =
    token.usedMs !== null && Math.floor(token.usedMs / dayMs) === Math.floor(nowMs / dayMs);
  if (isNoted) return;
  await runTransaction<null, never>(store, async (transaction) => {
    const record = await accessTokens.get(transaction, token);
    if (record !== null) accessTokens.put(transaction, token, { ...record, usedMs: nowMs });
    return ok(null);
  });
}

function addEvent(
  transaction: Transaction,
  { actor, nowMs }: Actor,
  what: { readonly operation: "create" | "delete"; readonly name: string },
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "access-token", project: null, ...what });
}
