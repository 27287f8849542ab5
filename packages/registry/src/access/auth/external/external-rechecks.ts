// Ends the access of users who were removed at the login provider. Every credential of an external user
// works only while the provider has confirmed the user recently. The recheck is made when a credential
// is used, so an idle user costs nothing, and its time is stored, so all processes share it.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { type Store, StoreError } from "@sampan/kv/txn";
import { withSnapshot } from "../../../base/index.ts";
import { isOtherPerson, saveRecheck } from "../../users/external-users.store.ts";
import { type ExternalUser, findUserById, isExternal } from "../../users/users.store.ts";
import type { ExternalRef, UserDisabled } from "../identity.ts";
import type { Passwords } from "../passwords/passwords.ts";
import {
  type ActiveProvider,
  confirmationOf,
  type ExternalLogins,
  isFrom,
  type ProviderUnavailable,
} from "./external-logins.ts";
import type { ExternalProfile, RecheckVerdict } from "./login-provider.ts";

export const recheckMsDefault = 5 * 60_000;
/** While the provider is unavailable, access lasts this long after its last confirmation. */
export const outageMsMax = 60 * 60_000;
/** After a recheck that did not confirm a user, the provider is not asked again for this long. */
const retryMsMax = 30_000;
/** Beyond this many users, the least recently used result is evicted. */
const usersMax = 10_000;

/** With `changed`, the caller must read the user's permissions again. */
export type Standing = "unchanged" | "changed" | UserDisabled | ProviderUnavailable;

export interface Rechecks {
  readonly intervalMs: number;
  /** Returns whether an external user has access, after asking the provider if that is due. */
  standing(external: ExternalRef): Promise<Standing>;
}

interface Deps {
  readonly store: Store;
  readonly external: ExternalLogins;
  readonly passwords: Passwords;
}

type Status = RecheckVerdict["status"];

interface Unconfirmed {
  readonly status: Exclude<Status, "active">;
  /** The user's `confirmedMs` at the time. A later login makes this result obsolete. */
  readonly confirmedMs: number;
  /** On the monotonic clock. */
  readonly retryAtMs: number;
}

export function createRechecks(env: Env, deps: Deps, intervalMs: number): Rechecks {
  const inFlight = new SingleFlight<number, Status>();
  const unconfirmed = new BoundedCache<number, Unconfirmed>({ max: usersMax });

  async function statusOf(current: ActiveProvider, user: ExternalUser): Promise<Status> {
    const { confirmedMs } = user.external;
    const noted = unconfirmed.get(user.id);
    const last = noted?.confirmedMs === confirmedMs ? noted : undefined;
    if (last !== undefined && env.clock.monotonic() < last.retryAtMs) return last.status;
    const answer = await recheck(env, deps, { current, user });
    if (answer === "active") {
      unconfirmed.delete(user.id);
      return answer;
    }
    // An outage does not undo a removal, even one that could not be stored.
    const status = user.external.removed || last?.status === "removed" ? "removed" : answer;
    const retryAtMs = env.clock.monotonic() + Math.min(intervalMs, retryMsMax);
    unconfirmed.set(user.id, { status, confirmedMs, retryAtMs });
    return status;
  }

  async function readUser(id: number): Promise<ExternalUser | null> {
    const user = await withSnapshot(deps.store, (snapshot) => findUserById(snapshot, id));
    return user !== null && isExternal(user) ? user : null;
  }

  // A time in the future, after the clock was set back, must not extend access.
  const ageMs = (user: ExternalUser): number =>
    Math.abs(env.clock.now() - user.external.confirmedMs);

  return {
    intervalMs,
    async standing({ userId, confirmedMs }) {
      const user = await readUser(userId);
      if (user === null) return "changed";
      const ended = { code: "user-disabled", user: user.name } as const;
      const current = await deps.external.active();
      if (current === null || !isFrom(current, user.external)) {
        const isSameKind = current?.provider.name === user.external.provider;
        return { ...ended, cause: isSameKind ? "other-issuer" : "other-provider" };
      }
      if (!user.external.removed && ageMs(user) < intervalMs) {
        // Another request may have stored a recheck since the caller read the permissions.
        return user.external.confirmedMs === confirmedMs ? "unchanged" : "changed";
      }
      const status = await inFlight.run(user.id, () => statusOf(current, user));
      if (status === "removed") return { ...ended, cause: "removed" };
      // The provider can take seconds, in which a login or another process may store a newer answer.
      const latest = await readUser(userId);
      if (latest === null) return "changed";
      if (latest.external.removed) return { ...ended, cause: "removed" };
      return ageMs(latest) < outageMsMax ? "changed" : { code: "provider-unavailable" };
    },
  };
}

function isAbout(profile: ExternalProfile, user: ExternalUser): boolean {
  // A directory's provider has already compared the entry with the account.
  if (profile.entry !== undefined) return true;
  return profile.subject === user.external.subject && !isOtherPerson(user, profile);
}

/** Asks the provider and stores its answer. A confirmation counts only if it was stored. */
async function recheck(
  env: Env,
  { store, passwords }: Deps,
  { current, user }: { readonly current: ActiveProvider; readonly user: ExternalUser },
): Promise<Status> {
  const warn = (reason: string) =>
    env.log.warn("cannot recheck a user", { user: user.name, reason });
  let status: Status = "unavailable";
  try {
    const verdict = await current.provider.recheck(current.configuration, user);
    if (verdict.status === "unavailable") {
      warn(verdict.reason);
    } else if (verdict.status === "active" && isAbout(verdict.profile, user)) {
      const { profile } = verdict;
      const confirmation = await confirmationOf(env, store, current, { profile, actor: user.name });
      const saved = confirmation.ok
        ? await saveRecheck(store, user, confirmation.value)
        : confirmation;
      if (saved.ok) status = "active";
      else warn(`the commit failed: ${saved.error.code}`);
    } else {
      status = "removed";
      if (user.external.removed) return status;
      env.log.info("the login provider no longer confirms a user", { user: user.name });
      await saveRecheck(store, user, {
        passwordHash: passwords.unusable(),
        nowMs: env.clock.now(),
      });
    }
  } catch (error) {
    if (!(error instanceof IoError || error instanceof StoreError)) throw error;
    warn(errorMessage(error));
  }
  return status;
}
