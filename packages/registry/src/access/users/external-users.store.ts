// Users of an outside login provider. Such a user is found by what identifies them at the provider, never
// by a name or email address alone, so an outside identity cannot take over another account.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import {
  type EntryIdentity,
  isEntryOf,
  knownIdentity,
  mergeIdentities,
  subjectsOf,
} from "./entry-identity.core.ts";
import {
  digestOfText,
  entryKeys,
  entryUsers,
  externalDigestOf,
  externalUsers,
} from "./tables.store.ts";
import {
  type CliSecret,
  type ExternalId,
  type ExternalUser,
  findTaken,
  findUser,
  findUserById,
  insertUser,
  isExternal,
  lineUpForUserId,
  listUsers,
  moveEmail,
  type ProviderName,
  putExternalKey,
  putUser,
  type User,
  type UserCreationFailure,
  type UserPage,
} from "./users.store.ts";

export async function findExternalUser(
  reader: Reader,
  id: ExternalId,
): Promise<ExternalUser | null> {
  const row = await externalUsers.get(reader, externalDigestOf(id));
  const user = row && (await findUser(reader, row.name));
  return user !== null && isExternal(user) ? user : null;
}

/** The most accounts that are read for one identifier or DN. */
const accountsPerSubjectMax = 100;

/**
 * Returns the account of a person, also if a directory showed other identifiers when it was created. If
 * the person has none, it returns the account that has the subject, for which `isOtherPerson` is true.
 */
export async function findAccount(
  reader: Reader,
  id: ExternalId,
  names: Pick<User, "name" | "realName">,
): Promise<ExternalUser | null> {
  const { entry } = id;
  const bySubject = await findExternalUser(reader, id);
  if (entry === undefined) return bySubject;
  const isOwn = (user: User | null): user is ExternalUser =>
    user?.external?.provider === id.provider &&
    user.external.issuer === id.issuer &&
    isExternal(user) &&
    isEntryOf(user, entry, names);
  if (bySubject !== null && isEntryOf(bySubject, entry, names)) return bySubject;
  for (const subject of subjectsOf(entry)) {
    const first = await findExternalUser(reader, { ...id, subject });
    if (isOwn(first)) return first;
    const range = entryUsers.range({ subject: digestOfText(subject) });
    for (const row of await entryUsers.scanIds(reader, range, { limit: accountsPerSubjectMax })) {
      const user = await findUserById(reader, row.id);
      if (isOwn(user)) return user;
    }
  }
  const named = await findUser(reader, names.name);
  return isOwn(named) ? named : bySubject;
}

const pageSize = 500;

/** Yields every user of this provider, whatever the issuer. It reads all users, in pages. */
export async function* scanExternalUsers(
  store: Store,
  provider: ProviderName,
): AsyncGenerator<ExternalUser> {
  for (let after: string | null = null; ;) {
    const wanted = { after, limit: pageSize };
    const page: UserPage = await withSnapshot(store, (reader) => listUsers(reader, wanted));
    yield* page.users.filter(isExternal).filter(({ external }) => external.provider === provider);
    if (page.next === null) return;
    after = page.next;
  }
}

/** Two issuers may both have a shorter subject, such as a serial number. */
const uniqueSubjectCharsMin = 16;

type Person = Pick<User, "name" | "email" | "realName">;

/** Returns true if a person with the user's subject at another issuer seems to be that user. */
export function isSamePerson(user: ExternalUser, person: Person): boolean {
  if (user.external.subject.length >= uniqueSubjectCharsMin) return true;
  const folded = (text: string) => text.normalize("NFC").toLowerCase();
  return (["email", "name", "realName"] as const).some(
    (field) => user[field] !== "" && folded(user[field]) === folded(person[field]),
  );
}

/**
 * Returns true if the user's subject now belongs to someone else: to a new directory entry with the same
 * DN, or to a person at the issuer that the user was moved to.
 */
export function isOtherPerson(
  user: ExternalUser,
  person: Person & Pick<Confirmation, "entry">,
): boolean {
  if (person.entry !== undefined) return !isEntryOf(user, person.entry, person);
  return user.external.unverifiedMove === true && !isSamePerson(user, person);
}

/**
 * The transaction must have checked that the subject has no account at the new issuer. An account with
 * a short subject loses its confirmation, so that no credential works until the new issuer has
 * described the same person.
 */
export function changeIssuer(
  transaction: Transaction,
  user: ExternalUser,
  change: { readonly issuer: string; readonly actor: string; readonly nowMs: number },
): void {
  const { issuer, actor, nowMs } = change;
  const isShort = user.external.subject.length < uniqueSubjectCharsMin;
  const mark = isShort ? ({ unverifiedMove: true, confirmedMs: 0 } as const) : {};
  const moved = { ...user, external: { ...user.external, issuer, ...mark }, updatedMs: nowMs };
  externalUsers.delete(transaction, externalDigestOf(user.external));
  putExternalKey(transaction, moved);
  putUser(transaction, moved);
  addEvent(transaction, user, { operation: "update", actor, nowMs });
}

/** What the provider has confirmed about a user. */
export interface Confirmation {
  readonly email: string;
  readonly realName: string;
  readonly groupIds: readonly number[];
  readonly admin: boolean;
  readonly entry?: EntryIdentity;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export interface ExternalUserSave extends Confirmation {
  readonly id: ExternalId;
  /** These three are stored only if the user is new. */
  readonly name: string;
  readonly passwordHash: string;
  readonly actor: string;
}

export type ExternalSaveFailure =
  UserCreationFailure | { readonly code: "other-person"; readonly account: string };

/** Creates the user, or updates the one with this subject. */
export function saveExternalUser(
  store: Store,
  save: ExternalUserSave,
): Promise<Result<ExternalUser, ExternalSaveFailure | CommitFailure>> {
  return runTransaction<ExternalUser, ExternalSaveFailure>(store, async (transaction, attempt) => {
    await lineUpForUserId(transaction, attempt);
    const known = await findAccount(transaction, save.id, save);
    if (known !== null && isOtherPerson(known, save)) {
      return err({ code: "other-person", account: known.name });
    }
    if (known !== null) return ok(await confirm(transaction, known, save));
    const { id, admin, entry: _, ...given } = save;
    const external = { ...id, admin, confirmedMs: save.nowMs };
    const creation = { ...given, comment: "", admin: false, external };
    const created = await insertUser(transaction, attempt, creation);
    return created.ok ? ok({ ...created.value, external }) : created;
  });
}

async function confirm(
  transaction: Transaction,
  user: ExternalUser,
  { email: wanted, realName, groupIds, admin, entry, nowMs }: Confirmation,
): Promise<ExternalUser> {
  // An address that another account has stays with that account.
  const isMoved =
    wanted !== user.email && (await findTaken(transaction, { ...user, email: wanted })) === null;
  if (isMoved) moveEmail(transaction, user, wanted);
  const { removed: _, unverifiedMove: __, ...kept } = user.external;
  const email = isMoved ? wanted : user.email;
  const changed = { ...user, email, realName, groupIds, external: { ...kept, admin } };
  const isSame = isDeepStrictEqual(changed, user);
  if (!isSame) addEvent(transaction, user, { operation: "update", actor: user.name, nowMs });
  const seen = entry && { entry: rememberEntry(transaction, user, entry) };
  const external = { ...changed.external, ...seen, confirmedMs: nowMs };
  const confirmed = { ...changed, external, updatedMs: isSame ? user.updatedMs : nowMs };
  putUser(transaction, confirmed);
  return confirmed;
}

/** Updates the keys that find the user, and returns the identity to store. */
function rememberEntry(
  transaction: Transaction,
  { id, external }: ExternalUser,
  seen: EntryIdentity,
): EntryIdentity {
  const entry = mergeIdentities(knownIdentity(external), seen);
  if (isDeepStrictEqual(entry, external.entry)) return entry;
  for (const key of entryKeys(external.entry, id)) transaction.delete(key);
  for (const key of entryKeys(entry, id)) transaction.put(key, Buffer.alloc(0));
  return entry;
}

/** `passwordHash` replaces the user's, which ends their sessions and registry tokens for good. */
export interface Removal {
  readonly passwordHash: string;
  readonly nowMs: number;
}

/**
 * Stores the result of a recheck of `checked`. Does nothing if the user has since been deleted, been
 * removed or logged in, because the result may be older than that.
 */
export function saveRecheck(
  store: Store,
  checked: ExternalUser,
  result: Confirmation | Removal,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const user = await findUserById(transaction, checked.id);
    if (user === null || !isExternal(user)) return ok(null);
    if (user.external.confirmedMs !== checked.external.confirmedMs) return ok(null);
    if (user.external.removed !== checked.external.removed) return ok(null);
    if (!("passwordHash" in result)) await confirm(transaction, user, result);
    else if (user.external.removed !== true) {
      const { passwordHash, nowMs } = result;
      const external = { ...user.external, admin: false, removed: true } as const;
      putUser(transaction, { ...user, passwordHash, external, groupIds: [], updatedMs: nowMs });
      addEvent(transaction, user, { operation: "disable", actor: "host", nowMs });
    }
    return ok(null);
  });
}

/** Refuses the user's ID tokens that were issued at or before `issuedMs`. */
export function endIdTokens(
  store: Store,
  { id, issuedMs }: { readonly id: number; readonly issuedMs: number },
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const user = await findUserById(transaction, id);
    if (user === null || !isExternal(user)) return ok(null);
    const idTokensEndedMs = Math.max(issuedMs, user.external.idTokensEndedMs ?? 0);
    putUser(transaction, { ...user, external: { ...user.external, idTokensEndedMs } });
    return ok(null);
  });
}

/** Returns the address for which a user's CLI secret is encrypted. */
export function cliSecretAddress(userId: number): string {
  return `cli-secret:${userId}`;
}

export interface CliSecretSetting {
  readonly id: number;
  readonly cliSecret: CliSecret;
  /** Keeps a secret that the user already has. */
  readonly onlyIfMissing: boolean;
  readonly actor: string;
  readonly nowMs: number;
}

export function saveCliSecret(
  store: Store,
  { id, cliSecret, onlyIfMissing, actor, nowMs }: CliSecretSetting,
): Promise<Result<ExternalUser, { readonly code: "user-unknown" } | CommitFailure>> {
  return runTransaction(store, async (transaction) => {
    const user = await findUserById(transaction, id);
    if (user === null || !isExternal(user)) return err({ code: "user-unknown" as const });
    const before = user.external.cliSecret;
    if (before !== undefined && (onlyIfMissing || before.hash === cliSecret.hash)) return ok(user);
    const changed = { ...user, external: { ...user.external, cliSecret }, updatedMs: nowMs };
    putUser(transaction, changed);
    addEvent(transaction, user, { operation: "update", actor, nowMs });
    return ok(changed);
  });
}

function addEvent(
  transaction: Transaction,
  { name }: User,
  by: { readonly operation: "update" | "disable"; readonly actor: string; readonly nowMs: number },
): void {
  const outbox = createOutbox(transaction, { actor: by.actor, occurredMs: by.nowMs });
  outbox.add({ type: "managed", resource: "user", operation: by.operation, name, project: null });
}
