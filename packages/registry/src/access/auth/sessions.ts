// Browser sessions, as in Harbor's portal. The cookie `sid` identifies a session in the store, and
// a state-changing request must also carry a CSRF token that only same-origin pages can read. The
// token is a hash of the session secret: another site can make the browser send the cookie, but can
// read neither.

import { createHash, timingSafeEqual } from "node:crypto";
import { type Env, err, ok, type Result, trustedTime } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type CommitFailure, withSnapshot } from "../../base/index.ts";
import {
  createSession,
  deleteSession,
  isIdle,
  type Session,
  sessionRecords,
  useSession,
} from "../logins/sessions.store.ts";
import type { AccountUses } from "./account-uses.ts";
import type { CurrentConfiguration } from "./current-configuration.ts";
import type { Rechecks } from "./external/external-rechecks.ts";
import { externalRefOf, type Identity } from "./identity.ts";
import { unnoted } from "./tokens/access-token-login.ts";
import { identityOn } from "./verification/revalidation.ts";

export interface Sessions {
  /** Starts a session for a user who logged in with a password, and returns its secret. */
  begin(
    user: Identity,
    logoutHint?: string,
  ): Promise<Result<string, CommitFailure | { readonly code: "no-password" }>>;
  /**
   * Returns the session's user, or null if the session has ended or never existed. With `isUse`,
   * the request extends the session. Caches no session, so changes in any
   * process apply at once.
   */
  identify(secret: string, isUse: boolean): Promise<Identity | null>;
  /** Returns the session that it ended, or null. */
  end(secret: string): Promise<Result<Session | null, CommitFailure>>;
}

/**
 * A session's last use is written only after this fraction of the idle timeout, not on every
 * request. A session can therefore outlast the configured timeout by this fraction.
 */
const unwrittenShare = 0.1;
const secretBytes = 32;
const minuteMs = 60_000;

export function createSessions(
  env: Env,
  {
    store,
    configuration,
    rechecks,
    uses,
  }: {
    readonly store: Store;
    readonly configuration: CurrentConfiguration;
    readonly rechecks: Rechecks;
    readonly uses: AccountUses;
  },
): Sessions {
  const idleMs = async () => (await configuration.get()).session_timeout * minuteMs;
  return {
    async begin(user, logoutHint) {
      if (user.type !== "user" || user.credentialRef?.type !== "password") {
        return err({ code: "no-password" });
      }
      const secret = Buffer.from(env.random.bytes(secretBytes)).toString("base64url");
      const nowMs = env.clock.now();
      const { userId, stamp, factorId } = user.credentialRef;
      const hint = logoutHint === undefined ? {} : { logoutHint };
      const session: Session = {
        userId,
        stamp,
        factorId,
        createdMs: nowMs,
        usedMs: nowMs,
        ...hint,
      };
      const idleMsMax = (await idleMs()) * (1 + unwrittenShare);
      const name = nameOf(secret);
      const created = await createSession(store, {
        name,
        session,
        user: user.name,
        idleMsMax,
        time: trustedTime(env.clock),
      });
      return created.ok ? ok(secret) : created;
    },
    async identify(secret, isUse) {
      const name = nameOf(secret);
      const nowMs = env.clock.now();
      const found = await readSession(store, name, nowMs);
      const promisedMs = await idleMs();
      const unwrittenMs = promisedMs * unwrittenShare;
      if (found === null || isIdle(found.session, nowMs, promisedMs + unwrittenMs)) return null;
      const external = externalRefOf(found.identity);
      const standing = external === null ? "unchanged" : await rechecks.standing(external);
      if (typeof standing !== "string") return null;
      if (isUse) uses.record(found.identity);
      const isDue = nowMs - found.session.usedMs >= unwrittenMs;
      if (isUse && isDue) {
        await useSession(store, name, nowMs).catch((error: unknown) => unnoted(env, error));
      }
      if (standing === "unchanged") return found.identity;
      return (await readSession(store, name, nowMs))?.identity ?? null;
    },
    end: (secret) => deleteSession(store, nameOf(secret), env.clock.now()),
  };
}

/** The store holds only a hash, which cannot be used to open the session. */
export function nameOf(secret: string): string {
  return hash(`session ${secret}`);
}

async function readSession(
  store: Store,
  name: string,
  nowMs: number,
): Promise<{ readonly session: Session; readonly identity: Identity } | null> {
  return withSnapshot(store, async (snapshot) => {
    const session = await sessionRecords.get(snapshot, name);
    if (session === null) return null;
    const { userId, stamp, factorId } = session;
    const identity = await identityOn(
      snapshot,
      { type: "password", userId, stamp, factorId },
      nowMs,
    );
    return identity === null ? null : { session, identity };
  });
}

/** Returns the token that pages read from responses and send with state-changing requests. */
export function csrfTokenOf(secret: string): string {
  return hash(`csrf ${secret}`);
}

export function isCsrfToken(token: string, secret: string): boolean {
  const expected = Buffer.from(csrfTokenOf(secret));
  const given = Buffer.from(token);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

function hash(text: string): string {
  return createHash("sha256").update(text).digest("base64url");
}

const cookieGrammar = /(?:^|;\s*)sid=([\w-]{43})(?:;|$)/;

/** Returns the session secret from a `Cookie` header, or null. */
export function sessionIn(cookie: string | undefined): string | null {
  return cookieGrammar.exec(cookie ?? "")?.[1] ?? null;
}

/** The cookie has no expiry: the browser drops it on exit, and the store drops an idle session. */
export function sessionCookie(secret: string | null, isSecure: boolean): string {
  const value = secret === null ? "sid=; Max-Age=0" : `sid=${secret}`;
  return `${value}; Path=/; HttpOnly; SameSite=Lax${isSecure ? "; Secure" : ""}`;
}
