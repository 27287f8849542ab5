// Replaces the damaged records of policies with ones that do nothing.

import type { Key } from "@sampan/kv/txn";
import { deleteSchedule } from "../../jobs/schedules.ts";
import { keyPrefixes } from "../../meta/keys.ts";
import { encodeJson, readable } from "../../meta/record-bytes.ts";
import type { Policy as PreheatPolicy } from "../preheat/policy.core.ts";
import { policyKey as preheatKey } from "../preheat/records.store.ts";
import { decodeProject, type Project } from "../projects/projects.store.ts";
import { policyKey as replicationKey } from "../replication/keys.store.ts";
import type { Policy as ReplicationPolicy } from "../replication/policies/policy.core.ts";
import type { Policy as RetentionPolicy } from "../retention/policy.core.ts";
import { policyKey as retentionKey, vendorOf } from "../retention/records.store.ts";
import { policyKey as webhookKey } from "../webhooks/keys.store.ts";
import { systemScope, type Policy as Webhook } from "../webhooks/policy.core.ts";
import { findEntry, isDamagedAt, type Salvage } from "./salvage.store.ts";

function disabledPolicy({ nowMs }: Salvage, id: number) {
  return {
    id,
    name: `damaged-${id}`,
    description: "",
    enabled: false,
    createdMs: nowMs,
    updatedMs: nowMs,
  };
}

export async function salvageRetention(
  { transaction, nowMs }: Salvage,
  id: number,
): Promise<boolean> {
  if (!(await isDamagedAt(transaction, retentionKey(id)))) return false;
  const owner = await findEntry(
    transaction,
    keyPrefixes.project,
    ({ value }) => readable(value, decodeProject)?.metadata["retention_id"] === String(id),
  );
  await deleteSchedule(transaction, vendorOf(id));
  if (owner === null) {
    transaction.delete(retentionKey(id));
    return true;
  }
  const project = decodeProject(owner.value);
  const policy: RetentionPolicy = {
    id,
    project: project.name,
    projectId: project.id,
    rules: [],
    unit: "artifact",
    cron: "",
    // No queued run has so high a revision.
    revision: Math.floor(nowMs),
    changeTs: String(transaction.startTs),
  };
  transaction.put(retentionKey(id), encodeJson(1, policy));
  return true;
}

/** `project` is null for a webhook of the system. */
export async function salvageWebhook(
  salvage: Salvage,
  project: Project | null,
  id: number,
): Promise<boolean> {
  const { transaction, actor } = salvage;
  const policy: Webhook = {
    ...disabledPolicy(salvage, id),
    projectId: project?.id ?? systemScope,
    project: project?.name ?? null,
    eventTypes: [],
    targets: [],
    creator: actor,
    origin: "",
    afterSeq: 0,
    changeTs: String(transaction.startTs),
  };
  return replaceIfDamaged(salvage, webhookKey(policy), policy);
}

export function salvageReplication(salvage: Salvage, id: number): Promise<boolean> {
  const policy: ReplicationPolicy = {
    ...disabledPolicy(salvage, id),
    direction: "push",
    registryId: 0,
    destNamespace: "",
    destNamespaceReplaceCount: -1,
    filters: [],
    trigger: { type: "manual" },
    deletion: false,
    override: false,
    speed: 0,
    copyByChunk: false,
    singleActiveReplication: false,
    creator: salvage.actor,
    changeTs: String(salvage.transaction.startTs),
    hasCopyRecords: true,
  };
  return replaceIfDamaged(salvage, replicationKey(id), policy);
}

export function salvagePreheat(salvage: Salvage, project: Project, id: number): Promise<boolean> {
  const policy: PreheatPolicy = {
    ...disabledPolicy(salvage, id),
    projectId: project.id,
    project: project.name,
    instanceId: 0,
    selection: { repository: "**", tag: "**", labels: [] },
    trigger: { type: "manual" },
    reach: { scope: "", zone: "", clusterIds: [] },
    texts: { filters: "[]", trigger: '{"type":"manual"}', extraAttrs: "" },
  };
  return replaceIfDamaged(salvage, preheatKey(policy), policy);
}

async function replaceIfDamaged(
  { transaction }: Salvage,
  key: Key,
  policy: object,
): Promise<boolean> {
  if (!(await isDamagedAt(transaction, key))) return false;
  transaction.put(key, encodeJson(1, policy));
  return true;
}
