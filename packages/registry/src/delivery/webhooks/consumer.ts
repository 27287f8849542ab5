// Copies events from the log into the queues of the targets that want them. It does no network IO,
// so no target can delay it, and a delivery no longer depends on the log once it is queued.
//
// A damaged policy leaves the shared cursor, so that it delays no other. Its own cursor waits until
// the policy is entered again, and then delivers the events since the damage.

import type { Counter, Env } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import {
  cursors,
  type EventConsumer,
  type EventConsumerGroup,
  findProject,
  firstSeqsOf,
  ignoreUnreadable,
  type LogEvent,
  type ProjectName,
  projectOfEvent,
  putCursor,
  readConfiguration,
  type WebhookEventType,
} from "../../base/index.ts";
import {
  cursorName,
  findPolicy,
  isPlaceholder,
  listPolicies,
  listWithDamaged,
  listWithOwnCursor,
  ownCursorName,
} from "./policies.store.ts";
import { type Policy, type PolicyRef, systemScope } from "./policy.core.ts";
import { enqueue } from "./queues.store.ts";
import { couldLoop } from "./webhooks.health.ts";

/** With three keys for each target of a project and of the system, a batch has few enough keys. */
const batchEventsMax = 20;

export interface ConsumerDeps {
  readonly externalUrl: string | null;
  readonly dropped: Counter;
  readonly wake: () => void;
}

function eventTypeOf(event: LogEvent): WebhookEventType | null {
  switch (event.type) {
    case "artifact.pushed":
      return "PUSH_ARTIFACT";
    case "artifact.pulled":
      return "PULL_ARTIFACT";
    case "artifact.deleted":
      return "DELETE_ARTIFACT";
    case "quota.exceeded":
      return "QUOTA_EXCEED";
    case "quota.nearly-full":
      return "QUOTA_WARNING";
    case "scan.finished":
      if (event.status === "Success") return "SCANNING_COMPLETED";
      return event.status === "Error" ? "SCANNING_FAILED" : "SCANNING_STOPPED";
    case "replication.finished":
      return "REPLICATION";
    case "retention.finished":
      return "TAG_RETENTION";
    case "managed":
      if (event.finding) return "HEALTH_CHANGED";
      if (event.expiry) return "ROBOT_EXPIRING";
      return event.failure ? "BACKUP_FAILED" : null;
    default:
      return null;
  }
}

/** Returns the policies of a project or the system that get the events after `seq` from a consumer. */
type ListServed = (transaction: Transaction, scope: number, seq: number) => Promise<Policy[]>;

/** The group has no cursor until the first policy is created. */
export function createWebhookConsumer(env: Env, deps: ConsumerDeps): EventConsumerGroup {
  const shared = createMember(env, deps, cursorName, listShared);
  return {
    async list(reader) {
      const members = [shared];
      for (const ref of await listWithOwnCursor(reader)) {
        const policy = await findPolicy(reader, ref).catch(ignoreUnreadable);
        if (policy !== null && !isPlaceholder(policy))
          members.push(createMember(env, deps, ownCursorName(ref), listOnly(ref)));
      }
      return members;
    },
  };
}

const listShared: ListServed = async (transaction, scope, seq) => {
  const rows = await listWithDamaged(transaction, scope);
  if (rows.length === 0) return [];
  const hasOwn = await cursors.hasMany(
    transaction,
    rows.map(({ ref }) => ownCursorName(ref)),
  );
  const sharing = rows.filter((_, index) => !hasOwn[index]);
  for (const { ref, policy } of sharing)
    if (policy === null) putCursor(transaction, ownCursorName(ref), seq);
  return sharing.flatMap(({ policy }) => (policy?.enabled ? policy : []));
};

function listOnly(ref: PolicyRef): ListServed {
  return async (transaction, scope) => {
    if (scope !== ref.projectId) return [];
    const rows = await listWithDamaged(transaction, scope);
    const policy = rows.find((row) => row.ref.id === ref.id)?.policy;
    if (policy === null) throw new Error(`the webhook ${ref.id} is damaged`);
    return policy?.enabled ? [policy] : [];
  };
}

function createMember(
  env: Env,
  deps: ConsumerDeps,
  name: string,
  listServed: ListServed,
): EventConsumer {
  let counts = { queued: 0, dropped: 0 };

  async function queueEvent(
    transaction: Transaction,
    event: LogEvent,
    found: Subscribers,
    system: readonly Policy[],
  ) {
    const { project, policies, firstSeq } = found;
    const type = eventTypeOf(event);
    if (type === null) return;
    for (const policy of event.seq < firstSeq ? system : [...policies, ...system]) {
      if (event.seq <= policy.afterSeq || !policy.eventTypes.includes(type)) continue;
      const { messageOf } = await import("./payloads.ts");
      const origin = deps.externalUrl ?? policy.origin;
      const content = await messageOf(transaction, event, { type, project, origin });
      for (const target of policy.targets) {
        if (await couldLoop(transaction, event, { policy, targetId: target.id })) continue;
        const message = { uuid: env.random.uuid(), ...content };
        const how = { trigger: "EVENT", nowMs: env.clock.now() } as const;
        const id = await enqueue(transaction, { policy, target }, message, how);
        counts[id === null ? "dropped" : "queued"] += 1;
      }
    }
  }

  return {
    name,
    batchEventsMax,
    wants: (event) => eventTypeOf(event) !== null,
    async handle(transaction, events) {
      counts = { queued: 0, dropped: 0 };
      if (!(await readConfiguration(transaction)).notification_enable) return;
      const list = (scope: number) => listServed(transaction, scope, (events[0]?.seq ?? 1) - 1);
      const system = await list(systemScope);
      const known = new Map<ProjectName | null, Subscribers>();
      for (const event of events) {
        const project = projectOfEvent(event);
        if (!known.has(project))
          known.set(project, await findSubscribers(transaction, project, list));
        const found = known.get(project);
        if (found) await queueEvent(transaction, event, found, system);
      }
    },
    onCommitted() {
      if (counts.dropped > 0) deps.dropped.add(counts.dropped, { reason: "backlog-full" });
      if (counts.queued > 0) deps.wake();
      counts = { queued: 0, dropped: 0 };
    },
  };
}

type Subscribers = Awaited<ReturnType<typeof findSubscribers>>;

/** Returns true if a webhook would receive the findings of the health checks. */
export async function hasHealthWebhook(reader: Reader): Promise<boolean> {
  const policies = (await listPolicies(reader, systemScope)).filter(({ enabled }) => enabled);
  if (!policies.some(({ eventTypes }) => eventTypes.includes("HEALTH_CHANGED"))) return false;
  return (await readConfiguration(reader)).notification_enable;
}

async function findSubscribers(
  reader: Reader,
  name: ProjectName | null,
  list: (scope: number) => Promise<Policy[]>,
) {
  const found = name && (await findProject(reader, name));
  // The system's webhooks also get the last events of a deleted project.
  const project = name && { name, public: found?.public === true };
  const policies = found === null ? [] : await list(found.id);
  if (name === null || policies.length === 0) return { project, policies, firstSeq: 1 };
  // Earlier events belong to a deleted project of the same name.
  const firstSeq = (await firstSeqsOf(reader, [name])).get(name) ?? 1;
  return { project, policies, firstSeq };
}
