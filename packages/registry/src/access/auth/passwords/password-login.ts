// Checks user names and passwords. Neither the response nor its timing reveals whether a name
// exists. A password that was accepted before is checked with priority, and bypasses the throttle
// at the addresses that have sent it (familiar-clients.ts). An attacker with a few addresses can
// therefore lock out only users who share one of those addresses.
// Filling the `guess` lane (check-queue.ts) takes several networks at once.

import type { Counter, Env, Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  clientOf,
  readConfiguration,
  secretFingerprint,
  shownAddress,
  withSnapshot,
} from "../../../base/index.ts";
import { findLogin, isExternal, type User, userNameCharsMax } from "../../users/users.store.ts";
import {
  createDirectoryLogin,
  type DirectoryFailure,
  type DirectoryLogin,
} from "../external/directory-login.ts";
import type {
  AccountRefused,
  ActiveProvider,
  ExternalLogins,
  ProviderUnavailable,
} from "../external/external-logins.ts";
import { accountIdentity, actorOf, type Identity, type UserDisabled } from "../identity.ts";
import { endedOf, findRobotAs, robotIdentity } from "../robots/robot-login.ts";
import { isMadeSecret, isRightSecret } from "../robots/robot-secrets.ts";
import { redactLoginName } from "../verification/login-name.ts";
import { userIdentity } from "../verification/revalidation.ts";
import type { RobotEnded } from "../verification/secret-login.ts";
import type { Lane } from "./check-queue.ts";
import { createFamiliarClients, type FamiliarClients } from "./familiar-clients.ts";
import type { LoginThrottle } from "./login-throttle.ts";
import { createLoginThrottle } from "./login-throttle.ts";
import type { Passwords } from "./passwords.ts";
import { passwordCharsMax } from "./passwords.ts";
import { rehashIfImported } from "./rehash.ts";
import type { TrustedPasswords } from "./trusted-passwords.ts";
import { createTrustedPasswords } from "./trusted-passwords.ts";

export type LoginFailure =
  | { readonly code: "wrong" }
  | RobotEnded
  | UserDisabled
  | AccountRefused
  | ProviderUnavailable
  | CommitFailure
  | TooMany;

interface TooMany {
  readonly code: "too-many";
  readonly retryAfterS: number;
}

export interface LoginAttempt {
  readonly name: string;
  readonly password: string;
  /** The client's address, or null if it is unknown. */
  readonly clientAddress: string | null;
}

export interface PasswordLogin {
  login(attempt: LoginAttempt): Promise<Result<Identity, LoginFailure>>;
  /**
   * Call it before accepting a cached password. A new address is refused whenever its guess would be.
   * Otherwise it could guess without limit, and wait for the one response that is not a refusal.
   */
  admit(name: string, clientAddress: string | null): TooMany | null;
  /** Call it when the user's password has changed. */
  forget(name: string): void;
}

/** The `Retry-After` when the queue is full. One check takes a fraction of a second. */
export const busyRetryAfterS = 2;

export function createPasswordLogin(
  env: Env,
  deps: { readonly store: Store; readonly passwords: Passwords; readonly external: ExternalLogins },
): PasswordLogin {
  const state: LoginState = {
    env,
    ...deps,
    directory: createDirectoryLogin(env, deps),
    throttle: createLoginThrottle(env),
    trusted: createTrustedPasswords(env),
    familiar: createFamiliarClients(env),
    failures: env.metrics.counter("sampan_auth_login_failures_total", {
      help: "Rejected password logins, by reason.",
      labels: ["reason"],
    }),
  };
  return {
    login: async (attempt) => {
      const result = await runLogin(state, attempt);
      if (result.ok) return result;
      const { failure, reason } = result.error;
      state.failures.add(1, { reason });
      logRefusal(env, attempt, result.error);
      return err(failure);
    },
    admit: (name, clientAddress) => admit(state, name, clientOf(clientAddress)),
    forget: (name) => state.trusted.forget(name),
  };
}

interface LoginState {
  readonly env: Env;
  readonly store: Store;
  readonly passwords: Passwords;
  readonly external: ExternalLogins;
  readonly directory: DirectoryLogin;
  readonly throttle: LoginThrottle;
  readonly trusted: TrustedPasswords;
  readonly familiar: FamiliarClients;
  readonly failures: Counter;
}

interface Refusal {
  readonly reason:
    | "wrong"
    | "overlong"
    | "throttled"
    | "busy"
    | "unavailable"
    | "refused"
    | RobotEnded["how"];
  /** The password was not checked, so the attempt is not counted as a guess. */
  readonly isUnchecked?: boolean;
  readonly failure: LoginFailure;
  /** The account's name, if the password was checked against an account. */
  readonly account?: string;
}

const wrong: Refusal = { reason: "wrong", failure: { code: "wrong" } };
/** No account has such a long name or password, so it is reported as wrong without a check. */
const overlong: Refusal = { ...wrong, reason: "overlong" };
const busy: Refusal = {
  reason: "busy",
  isUnchecked: true,
  failure: { code: "too-many", retryAfterS: busyRetryAfterS },
};

async function runLogin(
  state: LoginState,
  attempt: LoginAttempt,
): Promise<Result<Identity, Refusal>> {
  const { name, password } = attempt;
  if (name.length > userNameCharsMax || password.length > passwordCharsMax) {
    return err(overlong);
  }
  if (!state.trusted.has(name, password)) return runGuess(state, attempt);
  const failure = admit(state, name, clientOf(attempt.clientAddress));
  if (failure !== null) return err({ reason: "throttled", failure });
  const checked = await checkPassword(state, attempt, { type: "trusted" });
  // Another process changed the password, so the old one counts as a guess from now on.
  if (!checked.ok && checked.error.reason === "wrong") state.trusted.forget(name);
  return checked;
}

const tooMany = (waitMs: number): TooMany => ({
  code: "too-many",
  retryAfterS: Math.ceil(waitMs / 1000),
});

function admit({ familiar, throttle }: LoginState, name: string, client: string): TooMany | null {
  if (familiar.isExempt(name, client)) return null;
  const waitMs = throttle.waitMs(client, throttledName(name));
  if (waitMs > 0) return tooMany(waitMs);
  familiar.add(name, client);
  return null;
}

async function runGuess(
  state: LoginState,
  attempt: LoginAttempt,
): Promise<Result<Identity, Refusal>> {
  const client = clientOf(attempt.clientAddress);
  const entered = state.throttle.enter(client, throttledName(attempt.name));
  if (!entered.ok) {
    state.familiar.refused(attempt.name, client, attempt.password);
    return err({ reason: "throttled", failure: tooMany(entered.error.waitMs) });
  }
  const guess = entered.value;
  await guess.delay();
  let checked: Result<Identity, Refusal> | null = null;
  try {
    checked = await checkPassword(state, attempt, { type: "guess", client });
  } finally {
    if (checked === null || (!checked.ok && checked.error.isUnchecked)) guess.withdraw();
    // A timeout stays counted: a directory may delay its answer to wrong passwords only.
    else if (checked.ok || !["wrong", "unavailable"].includes(checked.error.reason)) guess.right();
  }
  if (checked.ok) {
    state.trusted.add(attempt.name, attempt.password);
    state.familiar.add(attempt.name, client);
  }
  return checked;
}

/** A directory ignores case and extra spaces, so all spellings of a name share one count. */
function throttledName(name: string): string {
  return name
    .normalize("NFKC")
    .toLowerCase()
    .replace(/[\s\p{C}\p{Default_Ignorable_Code_Point}]/gu, "");
}

async function checkPassword(
  state: LoginState,
  { name, password }: LoginAttempt,
  lane: Lane,
): Promise<Result<Identity, Refusal>> {
  const { passwords } = state;
  const account = await readAccount(state, name);
  // The name of a local account or a robot never reaches the directory, and neither does its password.
  const mayAskDirectory = account === null || account.isExternalAddress === true;
  const current = mayAskDirectory ? await state.external.active() : null;
  if (
    current?.provider.checkPassword !== undefined &&
    !name.startsWith(current.configuration.robot_name_prefix)
  ) {
    return checkAtDirectory(state, current, { name, password, lane });
  }
  const verified = await verifyHash(
    passwords,
    { password, hash: account?.passwordHash ?? passwords.decoy },
    lane,
  );
  if (!verified.ok) return err(busy);
  if (account === null) return err(wrong);
  const { ended, identity } = account;
  if (!verified.value) return err({ ...wrong, account: actorOf(identity) });
  if (ended === null) {
    const accepted = { identity, secret: password, hash: account.passwordHash };
    await rehashIfImported(state.env, state, accepted);
    return ok(identity);
  }
  const reason = ended.code === "robot-ended" ? ended.how : "disabled";
  return err({ reason, failure: ended, account: actorOf(identity) });
}

/** A generated CLI secret has a fast hash. A wrong one still takes as long as a password. */
async function verifyHash(
  passwords: Passwords,
  { password, hash }: { readonly password: string; readonly hash: string },
  lane: Lane,
): Promise<Result<boolean, "busy">> {
  if (!isMadeSecret(hash)) return passwords.verify(password, hash, lane);
  return isRightSecret(password, hash)
    ? ok(true)
    : passwords.verify(password, passwords.decoy, lane);
}

async function checkAtDirectory(
  { directory, passwords }: LoginState,
  current: ActiveProvider,
  {
    name,
    password,
    lane,
  }: { readonly name: string; readonly password: string; readonly lane: Lane },
): Promise<Result<Identity, Refusal>> {
  const isTrusted = lane.type === "trusted";
  const check = () => directory(current, { name, password, isTrusted });
  const checked = isTrusted ? ok(await check()) : await passwords.besideDecoy(check, lane);
  if (!checked.ok) return err(busy);
  return checked.value.ok ? checked.value : err(directoryRefusal(checked.value.error));
}

function directoryRefusal(failure: DirectoryFailure): Refusal {
  switch (failure.code) {
    case "wrong":
      return wrong;
    case "user-disabled":
      return { reason: "disabled", failure, account: failure.user };
    case "account-refused":
      return { reason: "refused", failure };
    case "provider-unavailable":
      return { reason: "unavailable", failure, isUnchecked: !failure.isGuess };
    default:
      return { reason: "unavailable", failure };
  }
}

/**
 * Only checked passwords are logged at `info`, so the throttle bounds the lines that an attacker
 * can cause.
 */
function logRefusal(
  { log }: Env,
  { name, clientAddress }: LoginAttempt,
  { reason, account }: Refusal,
): void {
  const user = account ?? redactLoginName(name);
  const fields = { user, client: shownAddress(clientAddress), reason };
  const isChecked = ["wrong", "disabled", "expired", "refused"].includes(reason);
  if (isChecked) log.info("login refused", fields);
  else log.debug("login refused", fields);
}

interface Account {
  readonly passwordHash: string;
  readonly identity: Identity;
  readonly ended: RobotEnded | UserDisabled | null;
  /** The name is only the email address of an external user, so it may be a directory user's name. */
  readonly isExternalAddress?: boolean;
}

function accountOf(user: User): Account {
  const ended = user.disabled ? ({ code: "user-disabled", user: user.name } as const) : null;
  const hash = user.external?.cliSecret?.hash;
  if (hash === undefined)
    return { passwordHash: user.passwordHash, identity: userIdentity(user), ended };
  const ref = { type: "cli-secret", userId: user.id, stamp: secretFingerprint(hash) } as const;
  return { passwordHash: hash, identity: accountIdentity(user, ref), ended };
}

/**
 * Finds a user whose secret is stored here, or a robot. robot-login.ts checks generated secrets first,
 * but another process may have replaced an imported hash since then.
 */
async function readAccount({ env, store }: LoginState, name: string): Promise<Account | null> {
  return withSnapshot(store, async (snapshot) => {
    const normalized = name.normalize("NFC");
    const user = await findLogin(snapshot, normalized);
    if (user?.external?.provider === "ldap") return null;
    if (user !== null) {
      return {
        ...accountOf(user),
        isExternalAddress: isExternal(user) && user.name !== normalized,
      };
    }
    const { robot_name_prefix: prefix } = await readConfiguration(snapshot);
    const robot = name.startsWith(prefix)
      ? await findRobotAs(snapshot, name.slice(prefix.length))
      : null;
    if (robot === null) return null;
    const ended = endedOf(robot, env.clock.now());
    return { passwordHash: robot.secretHash, identity: robotIdentity(robot, prefix), ended };
  });
}
