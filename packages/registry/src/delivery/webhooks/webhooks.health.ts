// Checks that webhooks are delivered. An address can be a secret, so targets are named by number.

import { forEachConcurrently } from "@sampan/env/async";
import { type HealthCheck, type Problem, shellWord } from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type CheckDeps,
  type LogEvent,
  listIds,
  projectIds,
  readConfiguration,
  readReasonToWait,
  stuckMs,
  withSnapshot,
} from "../../base/index.ts";
import type { Progress } from "./delivery.core.ts";
import { damagedName, isPlaceholder, listPolicies, webhookPolicies } from "./policies.store.ts";
import { type Policy, systemScope } from "./policy.core.ts";
import { findAt, type QueueRef, readProgress, readQueue, type Tail } from "./queues.store.ts";

const droppedShownMs = 24 * 3_600_000;
const readTogetherMax = 500;

interface Queue extends QueueRef {
  readonly policy: Policy;
  /** Counts from 1 in the policy. */
  readonly number: number;
  readonly tail: Tail;
  readonly progress: Progress;
}

export const webhookStuck: HealthCheck<CheckDeps> = {
  name: "webhook-stuck",
  title: "A webhook is stuck",
  severity: "warning",
  description: "Deliveries are waiting, and the target has accepted none for 5 minutes.",
  remedy: "Repair the receiver, or correct its address with `sampan webhook update`.",
  run: ({ env, store }) =>
    checkQueues(store, async (reader, queue) => {
      const { policy, number, tail, progress } = queue;
      if (tail.last === progress.done || (await readReasonToWait(reader, "acts-as-original")))
        return null;
      const [previous, first] = await Promise.all([
        findAt(reader, queue, progress.done),
        findAt(reader, queue, progress.done + 1),
      ]);
      if (first === null) return null;
      const sinceMs = Math.max(
        first.createdMs,
        previous?.status === "Success" ? previous.updatedMs : 0,
      );
      // Waiting for a chat's rate limit, or for the policy to be enabled, is no fault.
      const heldMs = progress.error === "" ? Math.max(progress.dueMs, policy.updatedMs) : 0;
      const ageMs = env.clock.now() - Math.max(sinceMs, heldMs);
      // A time from a clock that was ahead must not hide a target that fails.
      if ((progress.error === "" ? ageMs : Math.abs(ageMs)) < stuckMs) return null;
      const update = command("update", policy, `--target ${number} --address URL`);
      return {
        message: `Deliveries are waiting, and target ${number} accepts none${statusIn(progress.error)}.`,
        remedy: `Read ${command("logs", policy, first.id)}. Repair the receiver, or run ${update}.`,
        sinceMs,
      };
    }),
};

export const webhookDropped: HealthCheck<CheckDeps> = {
  name: "webhook-dropped",
  title: "A webhook lost events",
  severity: "warning",
  description:
    "The last delivery to a target was given up, its full queue dropped an event in the last 24 hours, " +
    "or a webhook's record was damaged.",
  remedy: "Repair the receiver, then `sampan webhook redeliver`. Update a damaged webhook.",
  async run({ env, store }) {
    const dropped = await checkQueues(store, async (reader, queue) => {
      const { policy, number, tail, progress } = queue;
      const { droppedMs = 0 } = tail;
      if (droppedMs > policy.updatedMs && Math.abs(env.clock.now() - droppedMs) < droppedShownMs) {
        return {
          message: `Events were lost because the queue of target ${number} was full.`,
          remedy:
            "Repair the receiver, or send it fewer events if it is too slow. " +
            `Then run ${command("update", policy, "--enable")} to retry now.`,
          sinceMs: tail.droppedMs,
        };
      }
      const last = progress.error === "" ? null : await findAt(reader, queue, progress.done);
      if (last?.status !== "Error") return null;
      return {
        message: `The last delivery to target ${number} was given up${statusIn(last.message)}.`,
        remedy:
          `Repair the receiver, and run ${command("redeliver", policy, last.id)}. ` +
          `${command("deliveries", policy, "--state failed")} lists the others.`,
        sinceMs: last.updatedMs,
      };
    });
    return [...dropped, ...(await withSnapshot(store, findDamaged))];
  },
};

/** Reports the damaged policies, and those that a repair has replaced. */
async function findDamaged(reader: Reader): Promise<Problem[]> {
  const [refs, policies] = await Promise.all([
    listIds(reader, webhookPolicies),
    listPolicies(reader, null),
  ]);
  const readable = new Map(policies.map((each) => [each.id, each]));
  const problems: Problem[] = [];
  for (const { projectId, id } of refs) {
    const stored = readable.get(id);
    if (stored !== undefined && !isPlaceholder(stored)) continue;
    const project = (await projectIds.readable.get(reader, projectId))?.name ?? null;
    if (project === null && projectId !== systemScope) continue;
    const policy = { project, name: damagedName(id) };
    const update = command("update", policy, "--address URL --event EVENT --enable");
    problems.push({
      object: objectOf(policy),
      page: pageOf(policy),
      message: `Webhook ${id} had its record damaged. Its events wait until it is entered again.`,
      remedy:
        (stored === undefined ? "Run `sampan store check` and the repair that it prints. " : "") +
        `Run ${update}, or drop the events with ${command("delete", policy, "--yes")}.`,
    });
  }
  return problems;
}

/**
 * Returns true if sending the event could change the finding that caused it, and so cause another event
 * without end. A finding about a system webhook goes neither to that webhook nor to a rejecting target.
 */
export async function couldLoop(
  reader: Reader,
  event: LogEvent,
  { policy, targetId }: Pick<Queue, "policy" | "targetId">,
): Promise<boolean> {
  if (event.type !== "managed" || event.finding === undefined) return false;
  const { check, object } = event.finding;
  if (check !== webhookStuck.name && check !== webhookDropped.name) return false;
  if (!object.startsWith(systemPrefix)) return false;
  return object === objectOf(policy) || (await readProgress(reader, targetId)).isRejecting;
}

/** No project's name has a space. */
const systemPrefix = "system webhook ";

type Named = Pick<Policy, "project" | "name">;

function pageOf({ project }: Named): string {
  return `${project === null ? "/admin" : `/projects/${project}`}/webhooks`;
}

function objectOf({ project, name }: Named): string {
  return project === null ? systemPrefix + name : `${project}/${name}`;
}

function command(verb: string, { project, name }: Named, rest: string | number): string {
  const start = project === null ? `system ${verb}` : `${verb} ${project}`;
  return `\`sampan webhook ${start} ${shellWord(name)} ${rest}\``;
}

/** The rest of an error may name the target's host. */
function statusIn(error: string): string {
  const status = /status \d{3}/.exec(error);
  return status === null ? "" : ` (${status[0]})`;
}

/** Reports the first faulty target of each enabled policy. */
function checkQueues(
  store: Store,
  check: (reader: Reader, queue: Queue) => Promise<Omit<Problem, "object"> | null>,
): Promise<Problem[]> {
  return withSnapshot(store, async (reader) => {
    const policies = (await listPolicies(reader, null)).filter(({ enabled }) => enabled);
    if (policies.length === 0 || !(await readConfiguration(reader)).notification_enable) return [];
    const problems: Problem[] = [];
    await forEachConcurrently(policies, readTogetherMax, async (policy) => {
      for (const [index, { id: targetId }] of policy.targets.entries()) {
        const state = await readQueue(reader, targetId);
        const fault = await check(reader, { ...state, policy, targetId, number: index + 1 });
        if (fault === null) continue;
        problems.push({ ...fault, object: objectOf(policy), page: pageOf(policy) });
        break;
      }
    });
    return problems;
  });
}
