// Copies events from the log into the queues of the targets that want them. It does no network IO,
// so no target can delay it, and a delivery no longer depends on the log once it is queued.

import type { Counter, Env } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import type { EventConsumer, EventConsumerGroup } from "../../events/consumer.ts";
import type { LogEvent } from "../../events/event.ts";
import { firstSeqsOf, projectOfEvent } from "../../events/event-index.ts";
import type { WebhookEventType } from "../../schema/webhook.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import { findProject } from "../projects/projects.store.ts";
import { cursorName, listPolicies } from "./policies.store.ts";
import { enqueue } from "./queues.store.ts";

/** With `projectTargetsMax` targets and three keys for each delivery, a batch has few enough keys. */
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
    default:
      return null;
  }
}

/** It is a group so that it has no cursor, and costs nothing, until the first policy is created. */
export function createWebhookConsumer(env: Env, deps: ConsumerDeps): EventConsumerGroup {
  let counts = { queued: 0, dropped: 0 };

  async function queueEvent(transaction: Transaction, event: LogEvent, found: Subscribers) {
    const { project, policies, firstSeq } = found;
    const type = eventTypeOf(event);
    if (type === null || event.seq < firstSeq) return;
    for (const policy of policies) {
      if (event.seq <= policy.afterSeq || !policy.eventTypes.includes(type)) continue;
      const { payloadOf } = await import("./payloads.ts");
      const origin = deps.externalUrl ?? policy.origin;
      const payload = await payloadOf(transaction, event, { type, project, origin });
      for (const target of policy.targets) {
        const message = { uuid: env.random.uuid(), payload };
        const how = { trigger: "EVENT", nowMs: env.clock.now() } as const;
        const id = await enqueue(transaction, { policy, target }, message, how);
        counts[id === null ? "dropped" : "queued"] += 1;
      }
    }
  }

  const consumer: EventConsumer = {
    name: cursorName,
    batchEventsMax,
    wants: (event) => eventTypeOf(event) !== null,
    async handle(transaction, events) {
      counts = { queued: 0, dropped: 0 };
      if (!(await readConfiguration(transaction)).notification_enable) return;
      const known = new Map<ProjectName, Subscribers | null>();
      for (const event of events) {
        const name = projectOfEvent(event);
        if (name === null) continue;
        if (!known.has(name)) known.set(name, await findSubscribers(transaction, name));
        const found = known.get(name);
        if (found) await queueEvent(transaction, event, found);
      }
    },
    onCommitted() {
      if (counts.dropped > 0) deps.dropped.add(counts.dropped, { reason: "backlog-full" });
      if (counts.queued > 0) deps.wake();
      counts = { queued: 0, dropped: 0 };
    },
  };
  return { list: async () => [consumer] };
}

type Subscribers = NonNullable<Awaited<ReturnType<typeof findSubscribers>>>;

async function findSubscribers(reader: Reader, name: ProjectName) {
  const project = await findProject(reader, name);
  if (project === null) return null;
  const policies = (await listPolicies(reader, project.id)).filter(({ enabled }) => enabled);
  if (policies.length === 0) return null;
  // Earlier events belong to a deleted project of the same name.
  const firstSeq = (await firstSeqsOf(reader, [name])).get(name) ?? 1;
  return { project, policies, firstSeq };
}
