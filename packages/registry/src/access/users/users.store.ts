// Users, local and external. Other records refer to a user by id. The user name and the
// email address are both unique.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import {
  type Attempt,
  type CommitFailure,
  createOutbox,
  type EventBody,
  idSequences,
  isSequenceNumber,
  lineUpForNumber,
  listIds,
  readable,
  reserveNumber,
  runTransaction,
  takeId,
  underAfter,
  withNewFingerprint,
} from "../../base/index.ts";
import {
  type CliSecret,
  type External,
  type ExternalId,
  entryKeys,
  externalDigestOf,
  externalUsers,
  firstAdminId,
  type ImportedUser,
  lookAlikeKeys,
  lookAlikes,
  type ProviderName,
  skeletonDigestsOf,
  type User,
  type UserFields,
  type UserRecord,
  userEmails,
  userIds,
  userRecords,
} from "./tables.store.ts";

export type { CliSecret, External, ExternalId, ProviderName, User };

const userSequence = idSequences.user;

export type ExternalUser = User & { readonly external: External };

export function isExternal(user: User): user is ExternalUser {
  return user.external !== undefined;
}

/** Returns true for an administrator by the flag or by the provider's group. */
export function isAdministrator({ admin, external }: User): boolean {
  return admin || external?.admin === true;
}

function userIn({ birthTs: _, ...user }: UserRecord): User {
  return user;
}

export async function findUser(reader: Reader, name: string): Promise<User | null> {
  // A name with a zero byte cannot be encoded in a key, so no user has it.
  if (name.includes("\0") || name.length > userNameCharsMax) return null;
  const record = await userRecords.get(reader, name);
  return record && userIn(record);
}

export async function findUserById(reader: Reader, id: number): Promise<User | null> {
  if (!isSequenceNumber(id)) return null;
  const row = await userIds.get(reader, id);
  return row && findUser(reader, row.name);
}

/** Finds a user by name or email address, as either can be used to log in. */
export async function findLogin(reader: Reader, name: string): Promise<User | null> {
  const user = await findUser(reader, name);
  return user ?? findUserByEmail(reader, name);
}

export async function findUserByEmail(reader: Reader, email: string): Promise<User | null> {
  if (!email.includes("@") || email.includes("\0") || email.length > userNameCharsMax) return null;
  const row = await userEmails.get(reader, email.toLowerCase());
  return row && findUser(reader, row.name);
}

/** Returns the names by id, omitting deleted users. At most `readKeysMax` ids. */
export async function findUserNames(
  reader: Reader,
  ids: readonly number[],
): Promise<ReadonlyMap<number, string>> {
  const rows = await userIds.getMany(reader, ids);
  return new Map(ids.flatMap((id, index) => (rows[index] ? [[id, rows[index].name]] : [])));
}

/** Harbor's limit. */
export const userNameCharsMax = 255;

export interface UserPage {
  readonly users: readonly User[];
  /** The name to continue after, or null. Damaged records are left out of `users`. */
  readonly next: string | null;
}

/** Returns the users whose names sort after `after`. The limit is 1 to 10,000. */
export async function listUsers(
  reader: Reader,
  page: { readonly after: string | null; readonly limit: number },
): Promise<UserPage> {
  const range = underAfter(userRecords.prefix, page.after);
  const entries = await reader.scan(range, { limit: page.limit + 1 });
  const users = readableUsers(entries.slice(0, page.limit).map(({ value }) => value));
  const last = entries.length > page.limit ? entries[page.limit - 1] : undefined;
  return { users, next: last ? userRecords.idOf(last.key) : null };
}

/** The store cannot ignore case, so this reads all names, but only the users of the page. */
export async function findUsersIgnoringCase(
  reader: Snapshot,
  { part, skip, limit }: { readonly part: string; readonly skip: number; readonly limit: number },
): Promise<FoundUsers> {
  const wanted = part.toLowerCase();
  const names = (await listIds(reader, userRecords))
    .filter((name) => name.toLowerCase().includes(wanted))
    .sort();
  const keys = names.slice(skip, skip + limit).map(userRecords.key);
  return { items: readableUsers(await reader.getMany(keys)), total: names.length };
}

function readableUsers(values: readonly (Uint8Array | null)[]): User[] {
  return values.flatMap((value) => readable(value, userRecords.decode) ?? []).map(userIn);
}

export interface FoundUsers {
  readonly items: readonly User[];
  /** The count across all pages. */
  readonly total: number;
}

/**
 * Returns a page of up to 10,000 users whose names contain `part` (null for all), sorted by name.
 */
export async function findUsers(
  reader: Snapshot,
  page: { readonly part: string | null; readonly skip: number; readonly limit: number },
): Promise<FoundUsers> {
  const { part, skip, limit } = page;
  const bytes = Buffer.from(part ?? "", "utf8");
  const keyPart = part === null ? {} : { keyPart: { from: userRecords.prefix.length, bytes } };
  const { total, keys } = await reader.count(userRecords.range(), { skip, limit, ...keyPart });
  return { items: readableUsers(await reader.getMany(keys)), total };
}

export interface UserCreation {
  readonly name: string;
  readonly email: string;
  readonly realName: string;
  readonly comment: string;
  readonly admin: boolean;
  readonly passwordHash: string;
  readonly external?: External;
  readonly groupIds?: readonly number[];
  readonly imported?: ImportedUser;
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type UserCreationFailure =
  | { readonly code: "user-exists" }
  | { readonly code: "name-too-similar" }
  | { readonly code: "email-taken" };

export function createUser(
  store: Store,
  creation: UserCreation,
): Promise<Result<User, UserCreationFailure | CommitFailure>> {
  return runTransaction<User, UserCreationFailure>(store, async (transaction, attempt) => {
    await lineUpForUserId(transaction, attempt);
    return insertUser(transaction, attempt, creation);
  });
}

/** Call it before the first read of a transaction that may call `insertUser`. */
export function lineUpForUserId(transaction: Transaction, attempt: Attempt): Promise<void> {
  return lineUpForNumber(transaction, userSequence, attempt);
}

/**
 * Adds the user if its name and email address are free. An external user cannot choose the address,
 * and gets an account without one if it is taken.
 */
export async function insertUser(
  transaction: Transaction,
  attempt: Attempt,
  creation: UserCreation,
): Promise<Result<User, UserCreationFailure>> {
  const found = await userRecords.get(transaction, creation.name);
  if (found !== null) {
    const isOurs = found.birthTs !== undefined && attempt.isOurs(BigInt(found.birthTs));
    return isOurs ? ok(found) : err({ code: "user-exists" });
  }
  const { name, external, actor, nowMs } = creation;
  if (await hasLookAlike(transaction, creation)) return err({ code: "name-too-similar" });
  if (external?.provider === "ldap") await releaseExternalEmail(transaction, name);
  const mustDropEmail =
    external !== undefined && (await findTaken(transaction, creation)) === "email-taken";
  const email = mustDropEmail ? "" : creation.email;
  const taken = await findTaken(transaction, { name, email });
  if (taken !== null) return err({ code: taken });
  const user = await addUser(transaction, { ...creation, email });
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "user", operation: "create", name, project: null });
  return ok(user);
}

/**
 * Returns true if a new user's name is too similar to that of an existing one. An administrator may
 * import such a name, because its owner already logs in with it.
 */
export async function hasLookAlike(
  reader: Reader,
  { name, external, imported }: Pick<User, "name" | "external" | "imported">,
): Promise<boolean> {
  if (imported !== undefined && external?.provider !== "ldap") return false;
  return (await findLookAlikes(reader, name)).some(
    (other) => external?.provider !== "ldap" || blocksDirectoryName(other, name),
  );
}

/**
 * A directory user cannot choose another name, so it may resemble other names, except that of a local
 * administrator. A directory ignores case, so names that differ only in case are one name.
 */
function blocksDirectoryName(lookAlike: User, name: string): boolean {
  if (lookAlike.admin && !isExternal(lookAlike)) return true;
  return lookAlike.name.toLowerCase() === name.toLowerCase();
}

/**
 * Removes this address from an external user's account, so that it can be a name. In a directory whose
 * user names are addresses, one entry's name may be the mailbox of another.
 */
async function releaseExternalEmail(transaction: Transaction, email: string): Promise<void> {
  const holder = await findUserByEmail(transaction, email);
  if (holder === null || !isExternal(holder)) return;
  moveEmail(transaction, holder, "");
  putUser(transaction, { ...holder, email: "" });
}

/**
 * Users log in with their name or their email address, so one user's name must not be another's
 * address. The keys that were read are locked, because a concurrent change could take that address.
 */
export async function findTaken(
  transaction: Transaction,
  { name, email }: Pick<User, "name" | "email">,
): Promise<UserCreationFailure["code"] | null> {
  const ofName = emailKey(name);
  const ofEmail = email === "" ? [] : [emailKey(email), userRecords.key(email)];
  const [byName = null, ...byEmail] = await transaction.getMany([ofName, ...ofEmail]);
  // The record of a user has a name too, so it can be read as a row of the index.
  const isOthers = (value: Uint8Array | null) =>
    value !== null && userEmails.decode(value).name !== name;
  if (isOthers(byName)) return "user-exists";
  if (byEmail.some(isOthers)) return "email-taken";
  await transaction.lock([ofName, ...ofEmail]);
  return null;
}

/** The transaction must have checked that the name and the email address are free. */
export async function addUser(transaction: Transaction, creation: UserCreation): Promise<User> {
  const { actor: creator, nowMs, ...given } = creation;
  const id = await takeId(transaction, "user", creation);
  const user: User = { id, ...given, creator, disabled: false, createdMs: nowMs, updatedMs: nowMs };
  putUser(transaction, { ...user, birthTs: String(transaction.startTs) });
  userIds.put(transaction, id, { name: user.name });
  putLookAlikeKeys(transaction, user);
  if (isExternal(user)) putExternalKey(transaction, user);
  if (user.email !== "") userEmails.put(transaction, user.email.toLowerCase(), { name: user.name });
  return user;
}

export function putExternalKey(
  transaction: Transaction,
  { id, name, external }: ExternalUser,
): void {
  externalUsers.put(transaction, externalDigestOf(external), { name });
  for (const key of entryKeys(external.entry, id)) transaction.put(key, Buffer.alloc(0));
}

export function putLookAlikeKeys(transaction: Transaction, { name, id }: User): void {
  for (const key of lookAlikeKeys(name, id)) transaction.put(key, Buffer.alloc(0));
}

/** The most users that are read for one skeleton of a name. */
const lookAlikesMax = 100;

/** This needs no lock: concurrent creations conflict on the sequence of user IDs. */
async function findLookAlikes(reader: Reader, name: string): Promise<User[]> {
  const found: User[] = [];
  for (const skeleton of skeletonDigestsOf(name)) {
    const range = lookAlikes.range({ skeleton });
    for (const { id } of await lookAlikes.scanIds(reader, range, { limit: lookAlikesMax })) {
      const user = await findUserById(reader, id);
      if (user !== null) found.push(user);
    }
  }
  return found;
}

export function putUser(transaction: Transaction, record: UserRecord): void {
  userRecords.put(transaction, record.name, record);
}

/** A use is not an event, and does not count as an update. */
export async function putUserUse(
  transaction: Transaction,
  id: number,
  usedMs: number,
): Promise<void> {
  const user = await findUserById(transaction, id);
  if (user !== null) putUser(transaction, { ...user, usedMs });
}

/** Writes the id index for a user that was stored without one. Used by the migration. */
export async function putUserNumber(transaction: Transaction, user: User): Promise<void> {
  userIds.put(transaction, user.id, { name: user.name });
  await reserveNumber(transaction, userSequence, user.id);
}

function emailKey(email: string) {
  return userEmails.key(email.toLowerCase());
}

export interface UserChange {
  readonly id: number;
  /** Omitted fields stay unchanged. */
  readonly fields: Partial<UserFields>;
  readonly actor: string;
  /** The ID of the user who makes the change; absent for a robot. */
  readonly actorId?: number;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type UserChangeFailure =
  | { readonly code: "user-unknown" }
  | { readonly code: "email-taken" }
  | { readonly code: "last-administrator" };

export function changeUser(
  store: Store,
  { id, fields, actor, actorId, nowMs }: UserChange,
): Promise<Result<null, UserChangeFailure | CommitFailure>> {
  return runTransaction<null, UserChangeFailure>(store, async (transaction) => {
    const user = await findUserById(transaction, id);
    if (user === null) return err({ code: "user-unknown" });
    const changed = { ...user, ...fields };
    if (isDeepStrictEqual(changed, user)) return ok(null);
    if (!isEnabledAdmin(changed) && !(await leavesAdministrator(transaction, user, actorId))) {
      return err({ code: "last-administrator" });
    }
    if (changed.email !== user.email) {
      if ((await findTaken(transaction, changed)) !== null) return err({ code: "email-taken" });
      moveEmail(transaction, user, changed.email);
    }
    putChangedUser(transaction, user, { ...changed, updatedMs: nowMs });
    createOutbox(transaction, { actor, occurredMs: nowMs }).add(changeEvent(user, changed));
    return ok(null);
  });
}

/**
 * Disabling a user ends their sessions and ID tokens for good, so that a stolen one does not return
 * with the user. Enabling ends the sessions too, because release 0.5.0 only suspended them.
 */
export function putChangedUser(transaction: Transaction, before: User, after: User): void {
  let user = after;
  if (after.disabled !== before.disabled) {
    user = { ...user, passwordHash: withNewFingerprint(user.passwordHash) };
    if (user.disabled && user.external?.provider === "oidc") {
      user = { ...user, external: { ...user.external, disabledMs: user.updatedMs } };
    }
  }
  putUser(transaction, user);
}

export function changeEvent(before: User, after: User): EventBody {
  const toggle = after.disabled ? "disable" : "enable";
  const operation = before.disabled === after.disabled ? "update" : toggle;
  return { type: "managed", resource: "user", operation, name: after.name, project: null };
}

function isEnabledAdmin({ admin, disabled }: User): boolean {
  return admin && !disabled;
}

/**
 * Returns true if an enabled administrator is certain to remain without `leaving`.
 *
 * Only the acting user and the first administrator are considered, which avoids a scan of all users.
 * The remaining one is locked, so two administrators cannot remove each other concurrently.
 */
export async function leavesAdministrator(
  transaction: Transaction,
  leaving: User,
  actorId: number | undefined,
): Promise<boolean> {
  if (!isEnabledAdmin(leaving)) return true;
  for (const id of [actorId, firstAdminId]) {
    if (id === undefined || id === leaving.id) continue;
    const other = await findUserById(transaction, id);
    // An external administrator does not count, because the provider may be down.
    if (other === null || !isEnabledAdmin(other) || isExternal(other)) continue;
    await transaction.lock([userRecords.key(other.name)]);
    return true;
  }
  return false;
}

export function moveEmail(transaction: Transaction, { name, email }: User, to: string): void {
  if (email !== "") transaction.delete(emailKey(email));
  if (to !== "") userEmails.put(transaction, to.toLowerCase(), { name });
}

/** Returns the keys of the user's record and its indexes. */
export function userKeys({ id, name, email, external }: User): readonly Key[] {
  return [
    userRecords.key(name),
    userIds.key(id),
    ...lookAlikeKeys(name, id),
    ...(email === "" ? [] : [emailKey(email)]),
    ...(external === undefined
      ? []
      : [externalUsers.key(externalDigestOf(external)), ...entryKeys(external.entry, id)]),
  ];
}
