// Creates, changes and deletes webhook policies. The queue of a removed target may be too large for
// one transaction, so the sender deletes it.

import { createHash } from "node:crypto";
import { err, errorCode, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  createCursor,
  createOutbox,
  cursors,
  fields,
  isSequenceNumber,
  json,
  listIds,
  listValues,
  nextNumber,
  oneSnapshot,
  projectIds,
  type Repair,
  readHead,
  runTransaction,
  scanPages,
  table,
  takeId,
  u32,
} from "../../base/index.ts";
import {
  matchTargets,
  type Policy,
  type PolicyFields,
  type PolicyRef,
  projectTargetsMax,
  systemScope,
  systemTargetsMax,
  type Target,
  type TargetFields,
} from "./policy.core.ts";
import { retryNow } from "./queues.store.ts";

/** The policies share one cursor in the event log. The first policy creates it. */
export const cursorName = "webhooks";

/** A policy that was damaged once has a cursor of its own, until it is deleted. */
export const ownCursorName = ({ projectId, id }: PolicyRef): string => `webhook-${projectId}-${id}`;

export async function listWithOwnCursor(reader: Reader): Promise<PolicyRef[]> {
  return (await listIds(reader, cursors)).flatMap((name) => {
    const [, projectId, id] = /^webhook-(\d+)-(\d+)$/.exec(name) ?? [];
    return id === undefined ? [] : { projectId: Number(projectId), id: Number(id) };
  });
}

export interface WebhookFailure {
  readonly code: "not-found" | "conflict" | "bad-request" | "precondition";
  readonly message: string;
}

export type Outcome<Value> = Result<Value, WebhookFailure | CommitFailure>;

export const webhookPolicies = table({
  prefix: ["webhooks", 1],
  key: fields({ projectId: u32, id: u32 }),
  value: json<Policy>(),
  name: ({ id }) => `the webhook ${id}`,
  repair: disabledPolicy,
  deletedWith: { project: removeProjectWebhooks },
});

export const damagedName = (id: number): string => `damaged-${id}`;

/** Only a policy that a repair has put in the place of a damaged one has no target. */
export const isPlaceholder = ({ targets }: Policy): boolean => targets.length === 0;

async function disabledPolicy(
  { transaction, actor, nowMs }: Repair,
  { projectId, id }: PolicyRef,
): Promise<Policy | null> {
  const project = (await projectIds.get(transaction, projectId))?.name ?? null;
  if (project === null && projectId !== systemScope) return null;
  return {
    id,
    name: damagedName(id),
    description: "",
    enabled: false,
    createdMs: nowMs,
    updatedMs: nowMs,
    projectId,
    project,
    eventTypes: [],
    targets: [],
    creator: actor,
    origin: "",
    afterSeq: 0,
    changeTs: String(transaction.startTs),
  };
}

/** Returns the URL that is stored in place of a sealed one (hidden-addresses.ts). It is idempotent. */
export function standInFor(address: string): string {
  if (/^\w+:\/\/[^/]+\/hidden-[0-9a-f]{32}$/.test(address)) return address;
  const hash = createHash("sha256").update(address).digest("hex");
  return `${URL.parse(address)?.origin ?? "http://invalid"}/hidden-${hash.slice(0, 32)}`;
}

export async function findPolicy(reader: Reader, policy: PolicyRef): Promise<Policy | null> {
  return isSequenceNumber(policy.id) ? await webhookPolicies.get(reader, policy) : null;
}

/** Lists the policies of one project, or of all if `projectId` is null. It omits damaged ones. */
export function listPolicies(reader: Reader, projectId: number | null): Promise<Policy[]> {
  const range = webhookPolicies.range(projectId === null ? null : { projectId });
  return listValues(reader, webhookPolicies, range, { skipsDamaged: true });
}

/** Lists the policies of a project or the system. `policy` is null if it must be entered again. */
export async function listWithDamaged(reader: Reader, projectId: number) {
  const rows: { ref: PolicyRef; policy: Policy | null }[] = [];
  const range = webhookPolicies.range({ projectId });
  for await (const page of scanPages(oneSnapshot(reader), range, { limit: 1_000 })) {
    for (const { key, value } of page)
      rows.push({ ref: webhookPolicies.idOf(key), policy: decodeIfWhole(value) });
  }
  return rows;
}

function decodeIfWhole(value: Uint8Array): Policy | null {
  try {
    const policy = webhookPolicies.decode(value);
    return isPlaceholder(policy) ? null : policy;
  } catch (error) {
    if (errorCode(error) === "corrupt") return null;
    throw error;
  }
}

export interface PolicyChange extends Pick<Policy, "project" | "projectId" | "origin"> {
  /** Null creates a policy. */
  readonly id: number | null;
  /** The secrets must be sealed. */
  readonly fields: PolicyFields;
}

/** Returns the policy's id. */
export function savePolicy(
  store: Store,
  change: PolicyChange,
  by: Actor,
): Promise<Outcome<number>> {
  const { id, project, projectId, origin, fields } = change;
  const { name } = fields;
  return runTransaction<number, WebhookFailure>(store, async (transaction, attempt) => {
    // The lock orders this with the project's deletion and with changes to its other policies.
    await transaction.lock([projectIds.key(projectId)], { hot: attempt.isRetry });
    const all = await listPolicies(transaction, projectId);
    const namesake = all.find((each) => each.name === name);
    if (namesake && attempt.isOurs(BigInt(namesake.changeTs))) return ok(namesake.id);
    const before = all.find((each) => each.id === id);
    const isGone = project !== null && !(await projectIds.has(transaction, projectId));
    if (isGone || (id !== null && !before)) {
      return err({ code: "not-found", message: `webhook policy ${id ?? name} not found` });
    }
    if (namesake !== undefined && namesake !== before) {
      return err({ code: "conflict", message: `webhook policy ${name} already exists` });
    }
    const others = all.flatMap((each) => (each === before ? [] : each.targets));
    const [owner, max] =
      project === null ? ["the system", systemTargetsMax] : ["a project", projectTargetsMax];
    if (others.length + fields.targets.length > max) {
      const message = `${owner} can have at most ${max} webhook targets`;
      return err({ code: "bad-request", message });
    }
    const policy: Policy = {
      name,
      description: fields.description,
      eventTypes: fields.eventTypes,
      enabled: fields.enabled,
      targets: await storedTargets(transaction, before?.targets ?? [], fields),
      id: id ?? (await takeId(transaction, "webhook", { ...by, project, name })),
      project,
      projectId,
      origin,
      creator: before?.creator ?? by.actor,
      afterSeq:
        before && (before.enabled || isPlaceholder(before))
          ? before.afterSeq
          : (await readHead(transaction)).seq,
      createdMs: before?.createdMs ?? by.nowMs,
      updatedMs: by.nowMs,
      changeTs: String(transaction.startTs),
    };
    webhookPolicies.put(transaction, policy, policy);
    await createCursor(transaction, cursorName);
    for (const target of before?.targets ?? []) {
      await retryNow(transaction, { policy, targetId: target.id });
    }
    audit(transaction, policy, before ? "update" : "create", by);
    return ok(policy.id);
  });
}

async function storedTargets(
  transaction: Transaction,
  stored: readonly Target[],
  { targets }: PolicyFields,
): Promise<Target[]> {
  // While a master key is being introduced, only one side may have hidden addresses.
  const comparable = <T extends TargetFields>(each: T): T => ({
    ...each,
    address: standInFor(each.address),
  });
  const matches = matchTargets(stored.map(comparable), targets.map(comparable));
  const result: Target[] = [];
  for (const [index, target] of targets.entries()) {
    const match = matches[index];
    // Secrets never follow a target to another address.
    const same = match?.address === standInFor(target.address) ? match : undefined;
    result.push({
      ...target,
      format: target.format ?? (match?.format === "SlackMessage" ? match.format : "Slack"),
      id: match?.id ?? (await nextNumber(transaction, "webhook-target-id")),
      authHeader: target.authHeader ?? same?.authHeader ?? "",
      secret: target.secret ?? same?.secret ?? "",
    });
  }
  return result;
}

export function deletePolicy(store: Store, ref: PolicyRef, by: Actor): Promise<Outcome<null>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const policy = await findPolicy(transaction, ref);
    if (policy === null) return ok(null);
    await remove(transaction, ref, policy);
    audit(transaction, policy, "delete", by);
    return ok(null);
  });
}

async function removeProjectWebhooks(
  transaction: Transaction,
  project: { readonly id: number },
): Promise<void> {
  for (const { ref, policy } of await listWithDamaged(transaction, project.id))
    await remove(transaction, ref, policy);
}

async function remove(
  transaction: Transaction,
  ref: PolicyRef,
  policy: Policy | null,
): Promise<void> {
  webhookPolicies.delete(transaction, ref);
  cursors.delete(transaction, ownCursorName(ref));
  for (const { id } of policy?.targets ?? [])
    await retryNow(transaction, { policy: ref, targetId: id });
}

export function audit(
  transaction: Transaction,
  { name, project }: Policy,
  operation: "create" | "update" | "delete" | "redeliver" | "skip",
  { actor, nowMs, details }: Actor & { readonly details?: string },
): void {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  outbox.add({ type: "managed", resource: "webhook-policy", operation, name, details, project });
}
