// Failed logins for the audit log. A request only increments a counter in memory, and a background
// loop writes the events. Repeated failures are merged and the rate of events is limited, so a login
// storm cannot fill the store. A crash loses the counts that were not yet written.

import { type Env, errorMessage, IoError, ok } from "@sampan/env";
import { type Reader, type Store, StoreError } from "@sampan/kv/txn";
import {
  addEvents,
  clientOf,
  type LoginFailureReason,
  type Loop,
  loop,
  type Next,
  type OutboxEvent,
  readConfiguration,
  runTransaction,
} from "../../../base/index.ts";
import { findLogin, userNameCharsMax } from "../../users/users.store.ts";
import { findRobotAs } from "../robots/robot-login.ts";
import { redactLoginName } from "./login-name.ts";

export interface FailedLogin {
  /** The name that the client sent. It is untrusted, and may be a password in the wrong field. */
  readonly name: string;
  readonly clientAddress: string | null;
  readonly reason: LoginFailureReason;
}

export interface FailedLogins {
  /** Counts a failure. Does no IO. */
  record(failure: FailedLogin): void;
  /** Writes the events that are due. If the store fails, a later call writes them. */
  flush(): Promise<void>;
  /** Flushes periodically, and once more when it stops. */
  readonly loop: Loop;
}

const flushIntervalMs = 2_000;
/** Further failures with the same client, name and reason are merged into one event per interval. */
export const mergeIntervalMs = 10 * 60_000;
/** A client's failures under further names are counted together. */
export const namesPerClientMax = 10;
/** Failures of further clients are only counted in the summary event. */
const clientsMax = 1_000;
/** A process writes this many events in a burst, and then one per `eventRefillMs`. */
export const eventBurstMax = 200;
const eventRefillMs = 30_000;
/** Failures beyond the limits are reported in one summary event per interval. */
export const summaryIntervalMs = 60_000;

// A user name cannot contain "#", so no account can be confused with this.
const manyNames = "#many";

interface Tally {
  /** Null for the tally of a client's names beyond `namesPerClientMax`. */
  readonly name: string | null;
  readonly client: string;
  readonly reason: LoginFailureReason;
  /** Failures that are not yet in an event. */
  attempts: number;
  /** On the monotonic clock. */
  dueMs: number;
}

/** What one event reports: a copy, because a tally can grow while the event is written. */
type Report = Pick<Tally, "name" | "client" | "reason" | "attempts">;

export function createFailedLogins(env: Env, { store }: { readonly store: Store }): FailedLogins {
  const byClient = new Map<string, Map<string, Tally>>();
  let unlisted = 0;
  let summaryDueMs = 0;
  let budget = eventBurstMax;
  let refilledMs = env.clock.monotonic();

  function record({ name: sent, clientAddress, reason }: FailedLogin): void {
    const client = clientOf(clientAddress);
    if (!byClient.has(client) && byClient.size >= clientsMax) {
      unlisted += 1;
      return;
    }
    const tallies = byClient.getOrInsertComputed(client, () => new Map());
    // No account has a longer name. The empty name is reported as unknown.
    const bounded = sent.length > userNameCharsMax ? "" : sent;
    const isListed = tallies.has(`${reason}:${bounded}`) || tallies.size < namesPerClientMax;
    const name = isListed ? bounded : null;
    const key = name === null ? reason : `${reason}:${name}`;
    const tally = tallies.get(key) ?? { name, client, reason, attempts: 0, dueMs: 0 };
    tally.attempts += 1;
    tallies.set(key, tally);
  }

  /** Returns the due tallies that fit the budget. Other due tallies are moved to the summary. */
  function selectDue(dueByMs: number): Tally[] {
    const selected: Tally[] = [];
    for (const [client, tallies] of byClient) {
      for (const [key, tally] of tallies) {
        if (tally.dueMs > dueByMs) continue;
        if (tally.attempts > 0 && selected.length + 1 <= budget) {
          selected.push(tally);
        } else {
          unlisted += tally.attempts;
          tallies.delete(key);
        }
      }
      if (tallies.size === 0) byClient.delete(client);
    }
    return selected;
  }

  async function flush(isFinal: boolean): Promise<Next> {
    const nowMs = env.clock.monotonic();
    budget = Math.min(eventBurstMax, budget + (nowMs - refilledMs) / eventRefillMs);
    refilledMs = nowMs;
    const dueByMs = isFinal ? Number.POSITIVE_INFINITY : nowMs;
    const due = selectDue(dueByMs).map((tally) => ({ tally, report: { ...tally } }));
    const summarized = summaryDueMs <= dueByMs ? unlisted : 0;
    const reports: Report[] = due.map(({ report }) => report);
    if (summarized > 0) {
      reports.push({ name: null, client: "", reason: "unlisted", attempts: summarized });
    }
    if (reports.length === 0) return {};
    if (!(await writeEvents(env, store, reports))) return { isStalled: true };
    for (const { tally, report } of due) {
      tally.attempts -= report.attempts;
      tally.dueMs = nowMs + mergeIntervalMs;
    }
    budget -= due.length;
    unlisted -= summarized;
    if (summarized > 0) summaryDueMs = nowMs + summaryIntervalMs;
    return {};
  }

  return {
    record,
    flush: async () => void (await flush(false)),
    loop: loop({
      name: "recording of failed logins",
      effects: "none",
      everyMs: flushIntervalMs,
      delayMs: flushIntervalMs,
      run: () => flush(false),
      stop: () => flush(true),
    }),
  };
}

/** Returns false if the store did not commit the events. */
async function writeEvents(env: Env, store: Store, reports: readonly Report[]): Promise<boolean> {
  try {
    const written = await runTransaction<null, never>(store, async (transaction, attempt) => {
      if (attempt.mayBeDone) return ok(null);
      const { robot_name_prefix: prefix } = await readConfiguration(transaction);
      const occurredMs = env.clock.now();
      const events: OutboxEvent[] = [];
      for (const { name, client, reason, attempts } of reports) {
        const actor = name === null ? manyNames : await auditedName(transaction, name, prefix);
        events.push({ type: "user.login-failed", actor, client, reason, attempts, occurredMs });
      }
      addEvents(transaction, events);
      return ok(null);
    });
    return written.ok;
  } catch (error) {
    if (!(error instanceof IoError || error instanceof StoreError)) throw error;
    env.log.warn("cannot write failed logins to the audit log", { error: errorMessage(error) });
    return false;
  }
}

/** Returns the name under which a failure is stored. */
async function auditedName(reader: Reader, sent: string, robotPrefix: string): Promise<string> {
  const user = await findLogin(reader, sent.normalize("NFC"));
  if (user !== null) return user.name;
  const isRobot =
    sent.startsWith(robotPrefix) &&
    (await findRobotAs(reader, sent.slice(robotPrefix.length))) !== null;
  return isRobot ? sent : redactLoginName(sent);
}
