// Authentication and authorization: the entry point for all of the registry's APIs.

import type { Env, Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type Configuration,
  clientOf,
  type NoteUser,
  type RepositoryAction,
  type Scope,
} from "../../base/index.ts";
import { adminId, adminName } from "../users/tables.store.ts";
import { type AccountUses, createAccountUses } from "./account-uses.ts";
import type { CurrentConfiguration } from "./current-configuration.ts";
import { createCurrentConfiguration } from "./current-configuration.ts";
import { createExternalLogins, type ExternalLogins } from "./external/external-logins.ts";
import { createRechecks, recheckMsDefault } from "./external/external-rechecks.ts";
import { createIdTokenLogin } from "./external/id-token-login.ts";
import type { LoginProvider } from "./external/login-provider.ts";
import type { AuthFailure } from "./failure.ts";
import {
  accountRefused,
  challengeFor,
  insufficientAccess,
  loginRequired,
  providerUnavailable,
  readOnly,
  robotEnded,
  secondFactorMissing,
  tooMany,
  unavailable,
  userDisabled,
  verifyFailure,
  workloadFailed,
  wrongPassword,
} from "./failure.ts";
import type { Identity, PasswordRef, TokenAccess } from "./identity.ts";
import { actorOf, anonymous, isAnonymous, passwordRefOf, scannedRepositoryOf } from "./identity.ts";
import type { Lane } from "./passwords/check-queue.ts";
import type { PasswordChange, PasswordChangeFailure } from "./passwords/password-change.ts";
import { changePassword } from "./passwords/password-change.ts";
import { busyRetryAfterS, createPasswordLogin } from "./passwords/password-login.ts";
import { createPasswords } from "./passwords/passwords.ts";
import type { Need } from "./permissions/need.ts";
import { grantedOf, mayList, mayUse } from "./permissions/permissions.ts";
import { createRobotLogin } from "./robots/robot-login.ts";
import { createWorkloadLogin, type WorkloadLoginDeps } from "./robots/workload-login.ts";
import type { Sessions } from "./sessions.ts";
import { createSessions } from "./sessions.ts";
import { createAccessTokenLogin } from "./tokens/access-token-login.ts";
import { createScannerLogin, scannedRepositoryIn } from "./tokens/scanner-credential.ts";
import type { IssuedToken, TokenClient, Tokens } from "./tokens/tokens.ts";
import { createTokens } from "./tokens/tokens.ts";
import { createFailedLogins, type FailedLogins } from "./verification/failed-logins.ts";
import { personOf } from "./verification/revalidation.ts";
import type { Verification, Verified } from "./verification/verification.ts";
import { createVerification } from "./verification/verification.ts";

export type { RepositoryAction } from "../../base/index.ts";
export type { AuthFailure } from "./failure.ts";
export { actorOf, type Identity } from "./identity.ts";
export type { Need } from "./permissions/need.ts";
export type { IssuedToken } from "./tokens/tokens.ts";

export interface Presented {
  /** The value of the `Authorization` header, or null. */
  readonly authorization: string | null;
  /** The address that wrong passwords are counted against, or null if it is unknown. */
  readonly clientAddress: string | null;
  /** Called if the credential is valid, even if the request is then denied. */
  readonly noteUser?: NoteUser | undefined;
}

export interface Caller extends Presented {
  /**
   * The scheme, host and port at which the client reaches the registry, without a trailing slash.
   */
  readonly origin: string;
  /** If true, a request without credentials has an anonymous token's permissions, and no challenge. */
  readonly skipsChallenge?: boolean;
}

export interface Auth {
  readonly mode: AuthOptions["mode"];

  /**
   * Authorizes a request on /v2/. Returns synchronously for a recently verified credential, which
   * is the usual case. A request without credentials gets a challenge, even for a public
   * project: docker requests a token (anonymous if it has no login) only after a challenge.
   */
  check(
    caller: Caller,
    need: Need,
  ): Result<Identity, AuthFailure> | Promise<Result<Identity, AuthFailure>>;

  /** Returns true if the identity may also perform this action. */
  may(
    identity: Identity,
    repository: RepositoryName,
    action: RepositoryAction,
  ): boolean | Promise<boolean>;

  /**
   * Resolves a registry token to its account, with all of that account's permissions. Used for the
   * catalog and for the source of a mount, whose repositories a client cannot list in a token's
   * scope in advance.
   */
  personOf(identity: Identity): Promise<Identity>;

  /**
   * Returns the repository that the caller may pull as an external scanner, or null. The header is
   * needed if authentication is disabled, because callers then have no identity of their own.
   */
  scannedRepository(
    identity: Identity,
    authorization: string | null,
  ): Promise<RepositoryName | null>;

  /** Authenticates a management API request: Basic credentials, or anonymous if there are none. */
  identify(presented: Presented): Promise<Result<Identity, AuthFailure>>;

  /**
   * The first step of a login: accepts a correct password even if its account needs a second factor.
   * Returns null for a valid credential that is not a password.
   */
  checkPassword(presented: Presented): Promise<Result<PasswordRef | null, AuthFailure>>;

  /** Issues a token for the permitted subset of the scopes. Anonymous clients get one too. */
  issueToken(
    identity: Identity,
    scopes: readonly Scope[],
    client?: TokenClient,
  ): Promise<Result<IssuedToken, AuthFailure>>;

  /** Browser sessions. */
  readonly sessions: Sessions;

  /** Accounts of the LDAP or OIDC provider. */
  readonly external: ExternalLogins;

  /** Returns the parts that write events, bound to a request's store (base/events/recording-store.ts). */
  withStore?(store: Store): Pick<Auth, "sessions" | "external" | "changePassword">;

  /** Writes failed logins to the audit log while it runs. */
  readonly failedLogins: FailedLogins;

  /** Writes the last use of users and robots while it runs. */
  readonly uses: AccountUses;

  /**
   * Hashes a password for storage. Fails with `too-many-requests` if the queue is full. Pass
   * `client` for an unauthenticated request, so that it cannot delay authenticated ones.
   */
  hashPassword(
    password: string,
    client?: UnauthenticatedClient,
  ): Promise<Result<string, AuthFailure>>;

  /** Returns a new hash that matches no password. */
  unusableHash(): string;

  /** Checks the old password and sets the new one. */
  changePassword(change: PasswordChange): Promise<Result<null, PasswordChangeFailure>>;

  /** Clears cached rejections. Call it after setting a password or re-enabling an account. */
  forgetWrong(): void;

  /**
   * Call it after a change through this process, which then takes effect here immediately. Other
   * processes see it within `revalidateMs` (revalidation.ts).
   */
  revalidate(): void;

  /** Counts the calls of `revalidate`, so that other caches can be invalidated with it. */
  changes(): number;

  /** Returns the system configuration, at most `revalidateMs` old. */
  configuration(): Configuration | Promise<Configuration>;
}

type UnauthenticatedClient = Pick<Presented, "clientAddress">;

export interface AuthOptions {
  /** `none` treats every client as the administrator; for benchmarks and closed networks. */
  readonly mode: "token" | "none";
  /** How long a confirmation by the login provider lasts. The default is `recheckMsDefault`. */
  readonly recheckMs?: number | undefined;
}

export function createAuth(
  env: Env,
  deps: Omit<WorkloadLoginDeps, "configuration">,
  options: AuthOptions,
): Auth {
  const { store } = deps;
  const tokens = createTokens(env, deps);
  const passwords = createPasswords(env);
  const configuration = createCurrentConfiguration(env, deps);
  const externalDeps = { configuration, passwords, providers: new Map<string, LoginProvider>() };
  const external = createExternalLogins(env, { ...externalDeps, store });
  const rechecks = createRechecks(
    env,
    { store, external, passwords },
    options.recheckMs ?? recheckMsDefault,
  );
  const login = createPasswordLogin(env, { store, passwords, external });
  const failedLogins = createFailedLogins(env, deps);
  const uses = createAccountUses(env, deps);
  const verification = createVerification(env, {
    store,
    tokens,
    secrets: [
      createScannerLogin(env, { store, tokens }),
      createAccessTokenLogin(env, deps),
      createWorkloadLogin(env, { ...deps, configuration }),
      createRobotLogin(env, { store, configuration }),
    ],
    passwords: login,
    idTokens: createIdTokenLogin(env, external),
    rechecks,
    failedLogins,
    uses,
  });
  let changes = 0;
  const revalidate = () => {
    changes += 1;
    verification.revalidate();
    tokens.revalidate();
    configuration.revalidate();
  };
  const state: AuthState = { store, tokens, verification, configuration };
  const withStore = (store: Store) => ({
    sessions: createSessions(env, { store, configuration, rechecks, uses }),
    external: createExternalLogins(env, { ...externalDeps, store }),
    changePassword: async (change: PasswordChange) => {
      const changed = await changePassword({ store, passwords, login }, change);
      if (changed.ok) verification.forgetWrong();
      else if (changed.error.code === "wrong") {
        const { user: name, clientAddress } = change;
        failedLogins.record({ name, clientAddress, reason: "wrong" });
      }
      revalidate();
      return changed;
    },
  });
  const shared = {
    ...withStore(store),
    withStore,
    issueToken: (identity: Identity, scopes: readonly Scope[], client?: TokenClient) =>
      issueToken(env, state, { identity, scopes, client }),
    hashPassword: async (password: string, client?: UnauthenticatedClient) => {
      const hash = await passwords.hash(password, laneOf(client));
      return hash.ok ? hash : err(tooMany(busyRetryAfterS));
    },
    unusableHash: passwords.unusable,
    failedLogins,
    uses,
    scannedRepository: async (identity: Identity, authorization: string | null) =>
      options.mode === "none" && authorization !== null
        ? scannedRepositoryIn(tokens, authorization)
        : scannedRepositoryOf(identity),
    forgetWrong: verification.forgetWrong,
    revalidate,
    changes: () => changes,
    configuration: configuration.get,
  };
  if (options.mode === "none") return { mode: "none", ...openAuth, ...shared };
  return {
    mode: "token",
    check: (caller, need) => check(state, caller, need),
    may: (identity, repository, action) =>
      mayUse(store, identity, { repository, actions: [action] }),
    personOf: (identity) => personOf(store, identity, env.clock.now()),
    checkPassword: (presented) => checkPassword(verification, presented),
    identify: (presented) => identify(verification, presented),
    ...shared,
  };
}

function laneOf(client: UnauthenticatedClient | undefined): Lane {
  if (client === undefined) return { type: "trusted" };
  return { type: "guess", client: clientOf(client.clientAddress) };
}

const everybody: Identity = { type: "user", name: adminName, id: adminId, admin: true };

const openAuth = {
  check: () => ok(everybody),
  may: () => true,
  personOf: async () => everybody,
  identify: async () => ok(everybody),
  checkPassword: async () => ok(null),
} satisfies Pick<Auth, "check" | "may" | "personOf" | "identify" | "checkPassword">;

interface AuthState {
  readonly store: Store;
  readonly tokens: Tokens;
  readonly verification: Verification;
  readonly configuration: CurrentConfiguration;
}

type Checked = Result<Identity, AuthFailure>;

// Hot path: a pull with a cached credential is authorized without a promise.
function check(state: AuthState, caller: Caller, need: Need): Checked | Promise<Checked> {
  const checked = checkPermissions(state, caller, need);
  return isChange(need) ? unlessReadOnly(state, checked) : checked;
}

function isChange(need: Need): boolean {
  return need.type === "repository" && (need.actions.length > 1 || need.actions[0] !== "pull");
}

async function unlessReadOnly(
  { configuration }: AuthState,
  checking: Checked | Promise<Checked>,
): Promise<Checked> {
  const checked = await checking;
  if (!checked.ok) return checked;
  return (await configuration.get()).read_only ? err(readOnly) : checked;
}

function checkPermissions(state: AuthState, caller: Caller, need: Need) {
  if (caller.authorization === null) {
    if (caller.skipsChallenge) return decideVerified(state, ok(anonymous), { caller, need });
    return err(challengeFor(caller.origin, need, null));
  }
  const verified = state.verification.verify(caller.authorization, caller.clientAddress);
  if (!(verified instanceof Promise)) return decideVerified(state, verified, { caller, need });
  return verified.then((fresh) => decideVerified(state, fresh, { caller, need }));
}

interface Request {
  readonly caller: Caller;
  readonly need: Need;
}

function decideVerified(
  state: AuthState,
  verified: Verified,
  request: Request,
): Checked | Promise<Checked> {
  const { caller, need } = request;
  if (!verified.ok) return err(verifyFailure(caller.origin, need, verified.error));
  const identity = verified.value;
  caller.noteUser?.(actorOf(identity));
  // The version check reveals nothing, and clients use it to test the token service.
  if (!isAnonymous(identity) || need.type === "version")
    return decide(state.store, identity, request);
  const decideWith = ({ anonymous_access: isAllowed }: Configuration) =>
    isAllowed
      ? decide(state.store, identity, request)
      : err(loginRequired(caller.origin, need, identity));
  const configuration = state.configuration.get();
  return configuration instanceof Promise
    ? configuration.then(decideWith)
    : decideWith(configuration);
}

function decide(
  store: Store,
  identity: Identity,
  { caller, need }: Request,
): Checked | Promise<Checked> {
  const may = mayDo(store, identity, need);
  const resultOf = (isAllowed: boolean): Checked =>
    isAllowed ? ok(identity) : err(insufficientAccess(caller.origin, need, identity));
  return may instanceof Promise ? may.then(resultOf) : resultOf(may);
}

function mayDo(store: Store, identity: Identity, need: Need): boolean | Promise<boolean> {
  switch (need.type) {
    case "version":
      return true;
    case "catalog":
      return mayList(identity);
    case "repository":
      if (!need.isAlias) return mayUse(store, identity, need);
      return (
        identity.type !== "token" || identity.access.some(({ name }) => name === need.repository)
      );
  }
}

async function identify(
  verification: Verification,
  { authorization, clientAddress, noteUser }: Presented,
): Promise<Result<Identity, AuthFailure>> {
  if (authorization === null) return ok(anonymous);
  return accountOf(await verification.verify(authorization, clientAddress), noteUser);
}

async function checkPassword(
  verification: Verification,
  { authorization, clientAddress, noteUser }: Presented,
): Promise<Result<PasswordRef | null, AuthFailure>> {
  const verified = await verification.verifyFirstStep(authorization ?? "", clientAddress);
  if (!verified.ok && verified.error.code === "password-alone") {
    noteUser?.(verified.error.user);
    return ok(verified.error.ref);
  }
  const account = accountOf(verified, noteUser);
  return account.ok ? ok(passwordRefOf(account.value)) : account;
}

function accountOf(verified: Verified, noteUser: NoteUser | undefined): Checked {
  if (verified.ok) noteUser?.(actorOf(verified.value));
  if (verified.ok && verified.value.type !== "token") return verified;
  // A registry token is valid only on /v2/: its holder may be a client that must not manage
  // anything.
  if (verified.ok || verified.error.code === "wrong") return err(wrongPassword);
  if (verified.error.code === "password-alone") return err(secondFactorMissing(verified.error));
  if (verified.error.code === "robot-ended") return err(robotEnded(verified.error));
  if (verified.error.code === "user-disabled") return err(userDisabled(verified.error));
  if (verified.error.code === "account-refused") return err(accountRefused(verified.error));
  if (verified.error.code === "provider-unavailable") return err(providerUnavailable);
  if (verified.error.code === "workload-refused" || verified.error.code === "issuer-unavailable") {
    return err(workloadFailed(verified.error));
  }
  if (verified.error.code === "too-many") return err(tooMany(verified.error.retryAfterS));
  return err(unavailable);
}

interface TokenRequest {
  readonly identity: Identity;
  readonly scopes: readonly Scope[];
  readonly client: TokenClient | undefined;
}

async function issueToken(
  env: Env,
  { store, tokens, configuration }: AuthState,
  { identity, scopes, client }: TokenRequest,
): Promise<Result<IssuedToken, AuthFailure>> {
  const { token_expiration: lifeMinutes, anonymous_access: allowsAnonymous } =
    await configuration.get();
  const access: TokenAccess[] = [];
  // A client can read its token, whose grants would reveal the names of public projects.
  if (allowsAnonymous || !isAnonymous(identity)) {
    for (const scope of scopes) access.push(await grantedOf(store, identity, scope));
  }
  const { name: user, credentialRef = null } =
    identity.type === "anonymous" ? { name: null } : identity;
  // The token stops working with its credential, and the client should know when.
  const endMs =
    credentialRef !== null && "expiresMs" in credentialRef ? credentialRef.expiresMs : Infinity;
  const lifeS = Math.min(
    lifeMinutes * 60,
    Math.max(1, Math.ceil((endMs - env.clock.now()) / 1000)),
  );
  const issued = await tokens.issue({ user, credentialRef, access, client }, lifeS);
  return issued.ok ? issued : err(unavailable);
}
