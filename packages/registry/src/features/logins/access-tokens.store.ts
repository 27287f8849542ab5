// Personal access tokens. Each has a name, an expiry and all or some of its user's permissions.
// They are stored under their user and deleted with it.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Limit } from "../../core/rbac.ts";
import { createOutbox, type Outbox } from "../../events/outbox.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { secretFingerprint } from "../../meta/secret-fingerprint.ts";
import { isSequenceNumber, lineUpForNumber, nextNumber } from "../../meta/settings.ts";
import { savedLoginDescription } from "../../schema/access-token.ts";
import { findUserById, type User, userKeys } from "../users/users.store.ts";
import { accessTokenKey, accessTokensRange } from "./login-keys.store.ts";

const tokenVersion = 1;

/** Per user. Expired tokens count until they are deleted or replaced. */
export const accessTokensMax = 100;

export interface AccessToken {
  readonly userId: number;
  readonly id: number;
  readonly name: string;
  readonly description: string;
  /** Null if the token has all of its user's permissions. */
  readonly limit: Limit | null;
  /** In the format of auth/robots/robot-secrets.ts. Never logged. */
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

function decodeToken(bytes: Uint8Array): TokenRecord {
  return decodeJson<TokenRecord>(bytes, tokenVersion);
}

export async function findAccessToken(
  reader: Reader,
  userId: number,
  id: number,
): Promise<AccessToken | null> {
  if (!isSequenceNumber(userId) || !isSequenceNumber(id)) return null;
  const value = await reader.get(accessTokenKey(userId, id));
  return value === null ? null : decodeToken(value);
}

/** Returns the tokens in order of creation. */
export async function listAccessTokens(reader: Reader, userId: number): Promise<AccessToken[]> {
  const entries = await reader.scan(accessTokensRange(userId), { limit: accessTokensMax });
  return entries.map(({ value }) => decodeToken(value));
}

interface By {
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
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

export type AccessTokenCreation = Omit<AccessToken, "id" | "createdMs" | "usedMs"> & By;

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
    const range = accessTokensRange(userId);
    const entries = await transaction.scan(range, { limit: accessTokensMax });
    const taken = entries.map(({ value }) => decodeToken(value)).find((one) => one.name === name);
    if (taken !== undefined && attempt.isOurs(BigInt(taken.birthTs))) return ok(taken);
    // The login may come from a cache, and a token must not outlive a revocation that came first.
    const isCurrent =
      login === null ||
      (login.stamp === secretFingerprint(user.passwordHash) &&
        login.factorId === user.secondFactor?.id);
    if (user.disabled || !isCurrent) return err({ code: "login-ended" });
    if (taken !== undefined && !hasEnded(taken, nowMs)) return err({ code: "token-exists" });
    if (taken !== undefined) transaction.delete(accessTokenKey(userId, taken.id));
    else if (entries.length === accessTokensMax) return err({ code: "tokens-too-many" });
    // Conflicts with a concurrent deletion of the user or a new password, which would miss the new token.
    await transaction.lock(userKeys(user));
    const id = await nextNumber(transaction, tokenSequence);
    const token: AccessToken = { ...given, id, createdMs: nowMs, usedMs: null };
    putToken(transaction, { ...token, birthTs: String(transaction.startTs) });
    addEvent(transaction, { actor, nowMs }, { operation: "create", name: `${user.name}/${name}` });
    return ok(token);
  });
}

const tokenSequence = "access-token-id";

export function hasEnded({ expiresMs }: AccessToken, nowMs: number): boolean {
  return expiresMs !== null && expiresMs <= nowMs;
}

function putToken(transaction: Transaction, record: TokenRecord): void {
  const key = accessTokenKey(record.userId, record.id);
  transaction.put(key, encodeJson(tokenVersion, record));
}

export function deleteAccessToken(
  store: Store,
  { userId, id, actor, nowMs }: { readonly userId: number; readonly id: number } & By,
): Promise<Result<null, AccessTokenFailure | CommitFailure>> {
  return runTransaction<null, AccessTokenFailure>(store, async (transaction, attempt) => {
    const token = await findAccessToken(transaction, userId, id);
    if (token === null) return attempt.mayBeDone ? ok(null) : err({ code: "token-unknown" });
    const user = await findUserById(transaction, userId);
    transaction.delete(accessTokenKey(userId, id));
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
  const entries = await transaction.scan(accessTokensRange(user.id), { limit: accessTokensMax });
  for (const { key, value } of entries) {
    // A damaged token opens nothing, and must not prevent a new password.
    const token = readable(value, decodeToken);
    if (token?.description !== savedLoginDescription) continue;
    transaction.delete(key);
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
  return (await reader.scan(accessTokensRange(userId), options)).map(({ key }) => key);
}

const dayMs = 24 * 60 * 60_000;

/** Records the last use, at most once a day, which is precise enough to find unused tokens. */
export async function noteUse(store: Store, token: AccessToken, nowMs: number): Promise<void> {
  const isNoted =
    token.usedMs !== null && Math.floor(token.usedMs / dayMs) === Math.floor(nowMs / dayMs);
  if (isNoted) return;
  await runTransaction<null, never>(store, async (transaction) => {
    const value = await transaction.get(accessTokenKey(token.userId, token.id));
    if (value !== null) putToken(transaction, { ...decodeToken(value), usedMs: nowMs });
    return ok(null);
  });
}

function addEvent(
  transaction: Transaction,
  { actor, nowMs }: By,
  what: { readonly operation: "create" | "delete"; readonly name: string },
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "access-token", project: null, ...what });
}
