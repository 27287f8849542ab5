// Accounts of the outside login provider that `auth_mode` selects: creates and updates them from what
// the provider reports (login-provider.ts). external-rechecks.ts ends the access of removed users.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type CommitFailure, type Configuration, withSnapshot } from "../../../base/index.ts";
import {
  type DirectoryAnswer,
  noteDirectory,
  withoutOtherIssuers,
} from "../../groups/group-issuers.store.ts";
import { ensureGroups } from "../../groups/groups.store.ts";
import {
  type Confirmation,
  type ExternalSaveFailure,
  findAccount,
  findExternalUser,
  saveExternalUser,
} from "../../users/external-users.store.ts";
import { usableProfile, userNameProblem } from "../../users/user-profile.core.ts";
import type { ExternalUser } from "../../users/users.store.ts";
import type { CurrentConfiguration } from "../current-configuration.ts";
import type { Identity, UserDisabled } from "../identity.ts";
import type { Passwords } from "../passwords/passwords.ts";
import { userIdentity } from "../verification/revalidation.ts";
import { judgeDirectory } from "./directory-proof.ts";
import type { ExternalProfile, LoginProvider, ProviderName } from "./login-provider.ts";

/** No account can be created for the profile. `message` is for the person who tried. */
export interface AccountRefused {
  readonly code: "account-refused";
  /** With `name`, another user name may work. `provider`: it is not the one in use. */
  readonly field: "name" | "provider";
  readonly message: string;
}

export interface ProviderUnavailable {
  readonly code: "provider-unavailable";
}

/** The provider in use, with the configuration that selected it. */
export interface ActiveProvider {
  readonly provider: LoginProvider;
  readonly issuer: string;
  readonly configuration: Configuration;
}

/** Says where a profile came from, so that it cannot be stored under a provider selected later. */
export interface ProfileSource {
  readonly provider: ProviderName;
  /** The value of `LoginProvider.issuer` when the provider was asked. */
  readonly issuer: string;
}

export interface ExternalLogins {
  /** Adds the providers of the features. The composition root calls it once. */
  register(providers: readonly LoginProvider[]): void;
  /** Returns null if only local accounts are in use. */
  active(): Promise<ActiveProvider | null>;
  /** Returns the account of a subject, or null if it has none yet. */
  find(source: ProfileSource, subject: string): Promise<ExternalUser | null>;
  /**
   * Creates or updates the account of a person whom the provider has just authenticated. Pass the
   * identity to `sessions.begin` for a browser session.
   */
  signInExternal(
    source: ProfileSource,
    profile: ExternalProfile,
  ): Promise<Result<SignedIn, AccountRefused | UserDisabled | CommitFailure>>;
  /** Creates or updates an account on behalf of `actor`, without a login. */
  importUser(
    source: ProfileSource,
    profile: ExternalProfile,
    actor: string,
  ): Promise<Result<ExternalUser, AccountRefused | CommitFailure>>;
  /** Looks up a name at the provider and imports it. Returns null if no provider knows it. */
  resolveUser(
    name: string,
    actor: string,
  ): Promise<Result<ExternalUser | null, AccountRefused | ProviderUnavailable | CommitFailure>>;
}

export interface SignedIn {
  readonly user: ExternalUser;
  readonly identity: Identity;
}

export interface ExternalLoginsDeps {
  readonly store: Store;
  readonly configuration: CurrentConfiguration;
  readonly passwords: Passwords;
  /** The registered providers, which all instances of one registry share. */
  readonly providers: Map<string, LoginProvider>;
}

export function createExternalLogins(env: Env, deps: ExternalLoginsDeps): ExternalLogins {
  const { store, passwords, providers } = deps;

  async function active(): Promise<ActiveProvider | null> {
    const configuration = await deps.configuration.get();
    const provider = providers.get(configuration.auth_mode);
    if (provider === undefined) return null;
    return { provider, issuer: provider.issuer(configuration), configuration };
  }

  const find: ExternalLogins["find"] = ({ provider, issuer }, subject) =>
    withSnapshot(store, (snapshot) => findExternalUser(snapshot, { provider, issuer, subject }));

  async function save(source: ProfileSource, profile: ExternalProfile, importer: string | null) {
    const current = await active();
    if (current === null || !isFrom(current, source)) {
      return err(refused("provider", "this login provider is not in use; check auth_mode"));
    }
    const { subject, entry } = profile;
    if (subject === "" || subject.length > subjectCharsMax) {
      return err(refused("provider", "the login provider sent no usable ID for this user"));
    }
    const name = profile.name.normalize("NFC");
    const id = {
      provider: source.provider,
      issuer: source.issuer,
      subject,
      ...(entry && { entry }),
    };
    const names = { name, realName: usableProfile(profile).realName };
    const known = await withSnapshot(store, (snapshot) => findAccount(snapshot, id, names));
    if (known === null) {
      const problem = newNameProblem(name, current.configuration);
      if (problem !== null) return err(refused("name", `cannot create an account: ${problem}`));
    }
    const actor = importer ?? known?.name ?? name;
    const confirmation = await confirmationOf(env, store, current, { profile, actor });
    if (!confirmation.ok) return confirmation;
    const saved = await saveExternalUser(store, {
      ...confirmation.value,
      id,
      name,
      passwordHash: passwords.unusable(),
      actor,
    });
    return saved.ok ? saved : err(saveFailure(saved.error, name, source));
  }

  return {
    register(added) {
      for (const provider of added) providers.set(`${provider.name}_auth`, provider);
    },
    active,
    find,
    async signInExternal(source, profile) {
      const saved = await save(source, profile, null);
      if (!saved.ok) return saved;
      const user = saved.value;
      if (user.disabled) return err({ code: "user-disabled", user: user.name });
      return ok({ user, identity: userIdentity(user) });
    },
    importUser: save,
    async resolveUser(name, actor) {
      const current = await active();
      const found = await current?.provider.lookUp?.(current.configuration, name);
      if (current === null || found === undefined || found.status === "unknown") return ok(null);
      if (found.status === "active") return save(sourceOf(current), found.profile, actor);
      env.log.warn("cannot look up a user at the login provider", { reason: found.reason });
      return err({ code: "provider-unavailable" });
    },
  };
}

/** OIDC allows 255 characters. A DN can be longer. */
const subjectCharsMax = 2_048;

export function sourceOf({ provider, issuer }: ActiveProvider): ProfileSource {
  return { provider: provider.name, issuer };
}

export function isFrom(current: ActiveProvider, source: ProfileSource): boolean {
  return current.provider.name === source.provider && current.issuer === source.issuer;
}

export function newNameProblem(
  name: string,
  { robot_name_prefix: prefix }: Configuration,
  problemOf = userNameProblem,
): string | null {
  if (name.startsWith(prefix)) return `username must not start with the robot prefix ${prefix}`;
  return problemOf(name);
}

/** Converts a profile to what is stored, and creates the groups that are new. */
export async function confirmationOf(
  env: Env,
  store: Store,
  current: ActiveProvider,
  { profile, actor }: { readonly profile: ExternalProfile; readonly actor: string },
): Promise<Result<Confirmation, CommitFailure>> {
  const { provider, configuration } = current;
  const nowMs = env.clock.now();
  const groupIds = await ensureGroups(store, profile.groups, { actor, nowMs });
  if (!groupIds.ok) return groupIds;
  const { admin, entry } = profile;
  const directory =
    profile.directory === undefined
      ? ok([])
      : await noteDirectory(store, answerOf(store, current, profile), configuration, {
          actor,
          nowMs,
        });
  if (!directory.ok) return directory;
  const reported =
    directory.value === null ? { groupIds: [], admin: false } : { groupIds: groupIds.value, admin };
  const source = { type: provider.name, directory: directory.value ?? [] };
  const granted = await withSnapshot(store, (reader) =>
    withoutOtherIssuers(reader, reported, configuration, source),
  );
  return ok({
    ...usableProfile(profile),
    ...granted,
    nowMs,
    ...(entry && { entry }),
  });
}

function answerOf(
  store: Store,
  current: ActiveProvider,
  profile: ExternalProfile,
): DirectoryAnswer {
  const { subject, entry, directory = [] } = profile;
  const id = { ...sourceOf(current), subject, ...(entry && { entry }) };
  return {
    entries: directory,
    judge: (known, seen) =>
      judgeDirectory(store, known, seen, {
        profile,
        baseDn: current.configuration.ldap_base_dn,
        findOwn: () => withSnapshot(store, (reader) => findAccount(reader, id, profile)),
        recheck: (user, dn) =>
          current.provider.recheck(
            {
              ...current.configuration,
              ...(dn && { ldap_base_dn: dn, ldap_scope: 0, ldap_filter: "" }),
            },
            user,
          ),
      }),
  };
}

function refused(field: AccountRefused["field"], message: string): AccountRefused {
  return { code: "account-refused", field, message };
}

function saveFailure(
  failure: ExternalSaveFailure | CommitFailure,
  name: string,
  { provider }: ProfileSource,
): AccountRefused | CommitFailure {
  if (failure.code === "contended" || failure.code === "undetermined") return failure;
  if (failure.code === "other-person" && provider === "ldap") {
    return refused(
      "name",
      `cannot create the account ${name}: the account ${failure.account} belongs to an earlier ` +
        "entry with the same DN or ID; ask an administrator to delete that account",
    );
  }
  if (failure.code === "other-person") {
    return refused(
      "provider",
      `the account ${failure.account} was moved from another issuer and has this person's subject, ` +
        "but neither their name nor their email address; an administrator must delete that account",
    );
  }
  return refused(
    "name",
    `cannot create the account ${name}: another account has this name or one that looks like it; ` +
      "use another name, or ask an administrator to delete that account",
  );
}
