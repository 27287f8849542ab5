// Browser sessions. They are in the store, so every registry process sees them. Creating a session
// checks the next few in the order of their random names and deletes those that have surely expired.
// Expired sessions therefore do not accumulate, and no sweep is needed.

import { ok, type Result, type TrustedTime } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  type EventSource,
  json,
  runTransaction,
  table,
  text,
} from "../../base/index.ts";
import { findUserById } from "../users/users.store.ts";

export interface Session {
  readonly userId: number;
  /** A fingerprint of the user's password at login. Changing the password ends the session. */
  readonly stamp: string;
  /** The second factor that the login proved. Adding or removing one ends the session. */
  readonly factorId?: string | undefined;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  /** The approximate time of the last request. It is not written on every request. */
  readonly usedMs: number;
  /** The encrypted ID token of this browser's OIDC sign-in, which names its session at the provider. */
  readonly logoutHint?: string;
}

/** Returns true if the session has expired through inactivity. A use in the future does not extend it. */
export function isIdle({ usedMs }: Session, nowMs: number, idleMsMax: number): boolean {
  return Math.abs(nowMs - usedMs) >= idleMsMax;
}

/** A session's name is the hash of its secret. */
export const sessionRecords = table({
  prefix: "SS",
  key: text,
  value: json<Session>(),
  name: "the browser session",
  repair: "delete",
});

export interface SessionCreation {
  readonly name: string;
  readonly session: Session;
  /** The user name, for the audit log. */
  readonly user: string;
  readonly idleMsMax: number;
  readonly time: TrustedTime;
}

/** Sessions checked per login. The total stops growing once one in this many has expired. */
const neighbours = 10;

export function createSession(
  store: Store,
  { name, session, user, idleMsMax, time }: SessionCreation,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const scan = (after: string | null, limit: number) =>
      sessionRecords.readable.scan(transaction, sessionRecords.range(null, after), { limit });
    const next = await scan(name, neighbours);
    // The order wraps around, or the sessions with the lowest names would hardly ever be checked.
    const first = next.length < neighbours ? await scan(null, neighbours - next.length) : [];
    for (const { id, value } of [...next, ...first]) {
      if (time.ageOf(value.usedMs) >= idleMsMax) sessionRecords.delete(transaction, id);
    }
    sessionRecords.put(transaction, name, session);
    const outbox = createOutbox(transaction, {
      actor: user,
      occurredMs: session.createdMs,
      source: sessionSource(name),
    });
    outbox.add({ type: "user.logged-in", user });
    return ok(null);
  });
}

/** Records a use of the session. Does nothing if it has been deleted. */
export function useSession(
  store: Store,
  name: string,
  usedMs: number,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const session = await sessionRecords.get(transaction, name);
    if (session === null || session.usedMs >= usedMs) return ok(null);
    sessionRecords.put(transaction, name, { ...session, usedMs });
    return ok(null);
  });
}

/** Returns the deleted session, or null if there was none. */
export function deleteSession(
  store: Store,
  name: string,
  nowMs: number,
): Promise<Result<Session | null, CommitFailure>> {
  return runTransaction<Session | null, never>(store, async (transaction) => {
    const session = await sessionRecords.get(transaction, name);
    if (session === null) return ok(null);
    sessionRecords.delete(transaction, name);
    const user = await findUserById(transaction, session.userId);
    if (user === null) return ok(session);
    const outbox = createOutbox(transaction, {
      actor: user.name,
      occurredMs: nowMs,
      source: sessionSource(name),
    });
    outbox.add({ type: "user.logged-out", user: user.name });
    return ok(session);
  });
}

/** `name` is the hash under which the session is stored, so it cannot open the session. */
export function sessionSource(name: string): EventSource {
  return { credential: `session:${name.slice(0, 12)}` };
}
