// Announces the robots that are about to expire. An expiry is announced only once, so it waits until a
// webhook would receive the event.

import { type Env, errorMessage, ok } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Reader, Store } from "@sampan/kv/txn";
import { isStoreFailure, runTransaction } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import { scanRecords } from "../replication/records.store.ts";
import { announceExpiry, expiryOf, scanRobots } from "../robots/robots.store.ts";
import { policiesRange } from "./keys.store.ts";
import { type Policy, systemScope } from "./policy.core.ts";

const noticeMs = 7 * 24 * 3_600_000;
const pollMs = 60_000;
/** Further robots wait for the next poll. */
const robotsPerPollMax = 200;

export function watchRobotExpiries(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const run = () =>
    announceExpiries(store, env.clock.now()).catch((error: unknown) => {
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot check for expiring robots; retrying", { error: errorMessage(error) });
    });
  return runPeriodically(env.clock, { intervalMs: pollMs, delayMs: pollMs, run }, signal);
}

export async function announceExpiries(store: Store, nowMs: number): Promise<void> {
  for (const robot of await withSnapshot(store, (reader) => findExpiring(reader, nowMs))) {
    await runTransaction(store, async (transaction) =>
      ok(await announceExpiry(transaction, robot, nowMs)),
    );
  }
}

async function findExpiring(reader: Reader, nowMs: number) {
  const scopes = new Set<number>();
  const policies = scanRecords<Policy>(reader, policiesRange(null), { skipsDamaged: true });
  for await (const policy of policies) {
    if (policy.enabled && policy.eventTypes.includes("ROBOT_EXPIRING"))
      scopes.add(policy.projectId);
  }
  if (scopes.size === 0 || !(await readConfiguration(reader)).notification_enable) return [];
  const expiring: { id: number; expiresS: number }[] = [];
  for await (const robot of scanRobots(reader)) {
    const expiresS = expiryOf(robot);
    if (expiresS === null || expiresS === robot.announcedExpiryS || robot.disabled) continue;
    const leftMs = expiresS * 1_000 - nowMs;
    const isWanted = scopes.has(systemScope) || scopes.has(robot.project?.id ?? systemScope);
    if (isWanted && leftMs > 0 && leftMs <= noticeMs) expiring.push({ id: robot.id, expiresS });
    if (expiring.length === robotsPerPollMax) break;
  }
  return expiring;
}
