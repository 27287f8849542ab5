// Creates or updates a user from its account in another registry. The first transaction finds or
// creates the user with no credential, and the second merges the fields, so a repeated request
// completes an interrupted one.

import { isDeepStrictEqual } from "node:util";
import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type ApiImportedAccount,
  type ApiUserImport,
  type CommitFailure,
  createOutbox,
  originalFingerprint,
  runTransaction,
  secretFingerprint,
} from "../../base/index.ts";
import type { Auth } from "../auth/auth.ts";
import { hashMadeSecret, isMadeByHarbor } from "../auth/robots/robot-secrets.ts";
import { openSecret, sealSecret } from "../keys/sealed-secrets.ts";
import { deleteSavedLogins } from "../logins/access-tokens.store.ts";
import { importGrant } from "../oidc/grants.store.ts";
import { cliSecretAddress, findAccount } from "../users/external-users.store.ts";
import { usableProfile } from "../users/user-profile.core.ts";
import {
  type CliSecret,
  changeEvent,
  type ExternalId,
  findTaken,
  findUser,
  findUserByEmail,
  findUserById,
  hasLookAlike,
  insertUser,
  leavesAdministrator,
  lineUpForUserId,
  moveEmail,
  putChangedUser,
  type User,
  type UserCreationFailure,
} from "../users/users.store.ts";
import { merge } from "./merge.core.ts";

interface Deps {
  readonly env: Env;
  readonly store: Store;
  readonly auth: Auth;
}

export interface UserImport {
  readonly given: ApiUserImport;
  /** Absent for a local user. */
  readonly external: ExternalId | undefined;
  readonly actor: string;
  readonly actorId: number;
  readonly nowMs: number;
}

export type UserImportFailure = UserCreationFailure | CommitFailure;

/** The request must be repeated. */
const contended = err({ code: "contended" } as const);
const blank = { email: "", realName: "", comment: "", admin: false, disabled: false };

export async function importUser(
  deps: Deps,
  request: UserImport,
): Promise<Result<ApiImportedAccount, UserImportFailure>> {
  const { given, actor, nowMs } = request;
  const found = await findOrCreate(deps, request);
  if (!found.ok) return found;
  const secrets = await sealOidcSecrets(deps, found.value, given);
  if (!secrets.ok) return secrets;
  const { cliSecret, grant } = secrets.value;

  return runTransaction<ApiImportedAccount, CommitFailure>(deps.store, async (transaction) => {
    const user = given.dry_run ? found.value : await findUserById(transaction, found.value.id);
    if (user === null) return contended;
    const { taken, imported, result } = await mergeUser(deps.store, transaction, user, request);
    if (given.dry_run) return ok(result);
    const { secret, tokens, ...fields } = taken;
    let changed: User = { ...user, ...fields, imported };
    if (secret !== undefined && user.external !== undefined) {
      if (cliSecret === null) return contended;
      changed = { ...changed, external: { ...user.external, cliSecret } };
    } else if (secret !== undefined && given.password_hash !== undefined) {
      changed = { ...changed, passwordHash: given.password_hash };
    }
    if (isDeepStrictEqual(changed, user)) return ok(result);
    if (tokens !== undefined && grant !== null) await importGrant(transaction, grant);
    if (changed.email !== user.email) moveEmail(transaction, user, changed.email);
    putChangedUser(transaction, user, { ...changed, updatedMs: nowMs });
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    outbox.add(changeEvent(user, changed));
    if (secret !== undefined) {
      outbox.add({ type: "user.password-changed", user: user.name });
      await deleteSavedLogins(transaction, outbox, user);
    }
    return ok(result);
  });
}

/**
 * An existing account matches only by its origin, or by its identity at the login provider. A dry run
 * returns a new user without storing it.
 */
function findOrCreate(
  { store, auth }: Deps,
  { given, external: id, actor, nowMs }: UserImport,
): Promise<Result<User, UserImportFailure>> {
  const { username: name, origin } = given;
  return runTransaction<User, UserCreationFailure>(store, async (transaction, attempt) => {
    await lineUpForUserId(transaction, attempt);
    const named = await findUser(transaction, name);
    if (named?.imported?.origin === origin) return ok(named);
    const same =
      id === undefined
        ? null
        : await findAccount(transaction, id, { name, realName: given.realname ?? "" });
    if (same !== null) return ok(same);
    const passwordHash = auth.unusableHash();
    const imported = firstImport(origin, id === undefined ? secretFingerprint(passwordHash) : "");
    // No credential of an external user works until the provider has confirmed the user.
    const external = id === undefined ? {} : { external: { ...id, admin: false, confirmedMs: 0 } };
    const user = { ...blank, name, passwordHash, imported, ...external };
    if (!given.dry_run) return insertUser(transaction, attempt, { ...user, actor, nowMs });
    if (named !== null || (await findUserByEmail(transaction, name)) !== null)
      return err({ code: "user-exists" });
    if (await hasLookAlike(transaction, user)) return err({ code: "name-too-similar" });
    return ok({ ...user, id: 0, createdMs: nowMs, updatedMs: nowMs });
  });
}

function firstImport(origin: string, placeholder: string) {
  return { origin, placeholder, base: { ...blank, secret: placeholder, tokens: "" } };
}

async function mergeUser(
  store: Store,
  transaction: Transaction,
  user: User,
  { given, actorId }: UserImport,
) {
  const { name, email, realName, comment, admin, disabled, external } = user;
  const { base, placeholder } = user.imported ?? firstImport(given.origin, "");
  const ownSecret = external ? await readCliSecret(store, user) : user.passwordHash;
  const secret = ownSecret && originalFingerprint(ownSecret);
  const oidc = external?.provider === "oidc" ? given.oidc : undefined;
  const givenSecret = external ? oidc?.cli_secret : given.password_hash;

  // Once the provider has confirmed a user, it supplies the profile.
  const profile: Partial<ApiUserImport> = (external?.confirmedMs ?? 0) === 0 ? given : {};
  const usable = usableProfile({ email: profile.email ?? "", realName: profile.realname ?? "" });
  const isEmailRefused =
    Boolean(profile.email) &&
    (usable.email === "" || (await findTaken(transaction, { name, ...usable })) !== null);

  const ours = { email, realName, comment, admin, disabled, secret, tokens: base.tokens };
  const theirs = {
    email: isEmailRefused ? undefined : profile.email && usable.email,
    realName: profile.realname && usable.realName,
    comment: given.comment,
    admin: given.sysadmin_flag,
    disabled: given.disabled,
    secret: givenSecret && secretFingerprint(givenSecret),
    tokens: oidc?.tokens && secretFingerprint(JSON.stringify(oidc.tokens)),
  };
  // An import must lock out neither its own caller nor the last administrator.
  const isNeeded = user.id === actorId || !(await leavesAdministrator(transaction, user, actorId));
  const merged = merge({ base, ours, theirs }, isNeeded ? ["admin", "disabled", "secret"] : []);
  const { taken, kept } = merged;
  const needsSecret = external?.provider !== "ldap" && (taken.secret ?? secret) === placeholder;
  return {
    taken,
    imported: { origin: given.origin, placeholder, base: merged.base },
    result: {
      name,
      kept,
      disabled: taken.disabled ?? disabled,
      email_refused: isEmailRefused,
      needs_secret: needsSecret,
    },
  };
}

/** Returns an empty string if the user has none. */
async function readCliSecret(store: Store, { id, external }: User): Promise<string> {
  const sealed = external?.cliSecret?.sealed;
  if (sealed === undefined) return "";
  return (await openSecret(store, { sealed, address: cliSecretAddress(id) })) ?? "";
}

/** Hashing and encryption cannot be part of the transaction that stores their results. */
async function sealOidcSecrets(deps: Deps, user: User, given: ApiUserImport) {
  const { oidc } = given;
  if (oidc === undefined || user.external?.provider !== "oidc" || given.dry_run) {
    return ok({ cliSecret: null, grant: null });
  }
  const cliSecret = await sealCliSecret(deps, user, oidc.cli_secret);
  if (!cliSecret.ok) return cliSecret;
  const { sealImportedGrant } = await import("../oidc/imported-grant.ts");
  const grant = oidc.tokens ? await sealImportedGrant(deps, user.external, oidc.tokens) : ok(null);
  return grant.ok ? ok({ cliSecret: cliSecret.value, grant: grant.value }) : grant;
}

/** Returns null if the user already has this secret. */
async function sealCliSecret(
  { env, store, auth }: Deps,
  user: User,
  secret: string | undefined,
): Promise<Result<CliSecret | null, CommitFailure>> {
  const current = await readCliSecret(store, user);
  if (secret === undefined || secret === current) return ok(null);
  const hash = isMadeByHarbor(secret)
    ? ok(hashMadeSecret(env, secret))
    : await auth.hashPassword(secret);
  if (!hash.ok) return contended;
  const sealed = await sealSecret(env, store, { secret, address: cliSecretAddress(user.id) });
  return sealed.ok ? ok({ hash: hash.value, sealed: sealed.value }) : sealed;
}
