// Checks a password at the login provider (LDAP), for names that belong to no local account.
// password-login.ts calls it from inside the throttle.

import { type Env, err, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import { type CommitFailure, withSnapshot } from "../../../base/index.ts";
import type { Identity, UserDisabled } from "../identity.ts";
import { identityNow } from "../verification/revalidation.ts";
import {
  type AccountRefused,
  type ActiveProvider,
  type ExternalLogins,
  type ProviderUnavailable,
  sourceOf,
} from "./external-logins.ts";
import { outageMsMax } from "./external-rechecks.ts";
import type { PasswordVerdict } from "./login-provider.ts";

/** Further checks fail at once, so a directory that hangs cannot use up sockets. */
const checksAtOnceMax = 64;
/** Beyond this many users, the least recently used login is evicted. */
const usersMax = 10_000;

export type DirectoryFailure =
  | { readonly code: "wrong" }
  /** `isGuess` is false if the directory cannot have seen the password. */
  | (ProviderUnavailable & { readonly isGuess: boolean })
  | AccountRefused
  | UserDisabled
  | CommitFailure;

export interface DirectoryAttempt {
  readonly name: string;
  readonly password: string;
  /** This is the last password that this process accepted for the name. */
  readonly isTrusted: boolean;
}

export type DirectoryLogin = (
  current: ActiveProvider,
  attempt: DirectoryAttempt,
) => Promise<Result<Identity, DirectoryFailure>>;

export function createDirectoryLogin(
  env: Env,
  { store, external }: { readonly store: Store; readonly external: ExternalLogins },
): DirectoryLogin {
  const accepted = new BoundedCache<string, { identity: Identity; atMs: number }>({
    max: usersMax,
  });
  let running = 0;

  async function ask(
    { provider, configuration }: ActiveProvider,
    { name, password }: DirectoryAttempt,
  ): Promise<PasswordVerdict> {
    // An LDAP bind with an empty password is anonymous, and succeeds (RFC 4513, section 5.1.2).
    if (password === "" || provider.checkPassword === undefined) return { status: "wrong" };
    if (running >= checksAtOnceMax) {
      return { status: "unavailable", reason: "too many checks at once", beforePassword: true };
    }
    running += 1;
    try {
      return await provider.checkPassword(configuration, { name, password });
    } finally {
      running -= 1;
    }
  }

  /** During an outage, a password keeps working for a while after the directory last accepted it. */
  async function recentIdentity(name: string): Promise<Identity | null> {
    const last = accepted.get(name);
    if (last === undefined || env.clock.monotonic() - last.atMs >= outageMsMax) return null;
    return withSnapshot(store, (snapshot) => identityNow(snapshot, last.identity, env.clock.now()));
  }

  return async (current, attempt) => {
    const verdict = await ask(current, attempt);
    if (verdict.status === "wrong") return err({ code: "wrong" });
    if (verdict.status === "unavailable") {
      env.log.warn("cannot check a password at the login provider", { reason: verdict.reason });
      const identity = attempt.isTrusted ? await recentIdentity(attempt.name) : null;
      if (identity !== null) return ok(identity);
      return err({ code: "provider-unavailable", isGuess: verdict.beforePassword !== true });
    }
    const signedIn = await external.signInExternal(sourceOf(current), verdict.profile);
    if (!signedIn.ok) return signedIn;
    const { identity } = signedIn.value;
    accepted.set(attempt.name, { identity, atMs: env.clock.monotonic() });
    return ok(identity);
  };
}
