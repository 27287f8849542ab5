// Announces the robots that are about to expire. An expiry is announced only once, so it waits until a
// webhook would receive the event.

import { type Env, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { announceExpiry, expiryOf, scanRobots } from "../../access/index.ts";
import {
  type Loop,
  loop,
  readConfiguration,
  runTransaction,
  scanValues,
  withSnapshot,
} from "../../base/index.ts";
import { webhookPolicies } from "./policies.store.ts";
import { systemScope } from "./policy.core.ts";

const noticeMs = 7 * 24 * 3_600_000;
const pollMs = 60_000;
/** Further robots wait for the next poll. */
const robotsPerPollMax = 200;

export function watchRobotExpiries(env: Env, store: Store): Loop {
  const run = () => announceExpiries(store, env.clock.now());
  return loop({
    name: "robot expiry notices",
    effects: "none",
    everyMs: pollMs,
    delayMs: pollMs,
    run,
  });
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
  const policies = scanValues(reader, webhookPolicies, webhookPolicies.range(), {
    skipsDamaged: true,
  });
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
