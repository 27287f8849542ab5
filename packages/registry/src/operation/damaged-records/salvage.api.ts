// Lets a system administrator change or delete an object whose record is damaged, as with Harbor's clients.
// The record is repaired before the request is handled. Handlers therefore need no special case, and a
// request that then fails has opened no access.
//
// A new kind of record needs no row here, because `sampan store repair-record` repairs every kind.

import { ok } from "@sampan/env";
import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import {
  type Context,
  findUserNames,
  type Identity,
  type MembershipId,
  memberProjects,
  memberRecords,
  membershipKeys,
  robotRecords,
  roleRecords,
  userRecords,
  workloadRules,
} from "../../access/index.ts";
import {
  createOutbox,
  type EventBody,
  findProjectNames,
  isSequenceNumber,
  listIds,
  type ProjectName,
  parseProjectName,
  projectRecords,
  runTransaction,
} from "../../base/index.ts";
import { immutableRules, quotaRecords } from "../../content/index.ts";
import {
  preheatPolicies,
  retentionPolicies,
  systemScope,
  webhookPolicies,
} from "../../delivery/index.ts";
import { remoteRegistries, replicationPolicies } from "../../remote/index.ts";
import { repairAll } from "./records.store.ts";
import { repairerOf } from "./repair.api.ts";

interface Kind {
  readonly resource: Extract<EventBody, { type: "managed" }>["resource"];
  readonly operations: readonly string[];
  /** The path parameter that has the object's ID. */
  readonly param?: string;
  /** Returns the object's records. `id` is 0 if the path has no valid one. */
  keys(id: number, project: ProjectName | null, reader: Reader): Key[] | Promise<Key[]>;
  /** Runs after a repair. */
  finish?(transaction: Transaction, id: number, project: ProjectName | null): Promise<void>;
}

const inProject =
  (keyOf: (ref: { projectId: number; id: number }) => Key): Kind["keys"] =>
  async (id, name, reader) => {
    const project = name && (await projectRecords.get(reader, name));
    return project ? [keyOf({ projectId: project.id, id })] : [];
  };

const keysOfMembers = (members: readonly MembershipId[]) => members.flatMap(membershipKeys);

const kinds: readonly Kind[] = [
  {
    resource: "project",
    operations: ["updateProject", "deleteProject"],
    keys: (_, project) => (project === null ? [] : [projectRecords.key(project)]),
  },
  {
    resource: "quota",
    operations: ["updateQuota", "updateProject"],
    param: "id",
    async keys(id, inPath, reader) {
      const project = inPath ?? (await findProjectNames(reader, [id])).get(id);
      return project === undefined ? [] : [quotaRecords.key(project)];
    },
  },
  {
    resource: "user",
    operations: ["updateUserProfile", "updateUserPassword", "sampanSetUserDisabled", "deleteUser"],
    param: "user",
    keys: async (id, _, reader) =>
      [...(await findUserNames(reader, [id])).values()].map(userRecords.key),
  },
  {
    resource: "member",
    operations: ["deleteUser"],
    param: "user",
    keys: async (id, _, reader) =>
      keysOfMembers(
        await listIds(reader, memberProjects, memberProjects.range({ kind: "user", id })),
      ),
  },
  {
    resource: "member",
    operations: ["updateProjectMember", "deleteProjectMember"],
    param: "member",
    keys: async (_, project, reader) =>
      project === null
        ? []
        : keysOfMembers(await listIds(reader, memberRecords, memberRecords.range({ project }))),
  },
  {
    resource: "robot",
    operations: ["UpdateRobot", "DeleteRobot"],
    param: "robot",
    keys: (id) => [robotRecords.key(id)],
  },
  {
    resource: "role",
    operations: ["sampanUpdateRole", "sampanDeleteRole"],
    param: "role",
    keys: (id) => [roleRecords.key(id)],
  },
  {
    resource: "registry",
    operations: ["updateRegistry", "deleteRegistry"],
    param: "registry",
    keys: (id) => [remoteRegistries.key(id)],
  },
  {
    resource: "webhook-policy",
    operations: ["UpdateWebhookPolicyOfProject", "DeleteWebhookPolicyOfProject"],
    param: "policy",
    keys: inProject(webhookPolicies.key),
  },
  {
    resource: "webhook-policy",
    operations: ["sampanUpdateSystemWebhook", "sampanDeleteSystemWebhook"],
    param: "policy",
    keys: (id) => [webhookPolicies.key({ projectId: systemScope, id })],
  },
  {
    resource: "immutable-tag",
    operations: ["CreateImmuRule", "UpdateImmuRule", "DeleteImmuRule"],
    param: "rule",
    keys: (_, project) => (project === null ? [] : [immutableRules.key(project)]),
    // All rules share one record. The request gets a copy of the rule that replaces them, so that
    // deleting one does not drop the protection of the others.
    async finish(transaction, id, project) {
      const [rule] = (project && (await immutableRules.get(transaction, project)))?.rules ?? [];
      if (project === null || rule === undefined || id === 0 || id >= rule.id) return;
      immutableRules.put(transaction, project, { rules: [{ ...rule, id }, rule] });
    },
  },
  {
    resource: "retention-policy",
    operations: ["updateRetention", "deleteRetention"],
    param: "policy",
    keys: (id) => [retentionPolicies.key(id)],
  },
  {
    resource: "replication-policy",
    operations: ["updateReplicationPolicy", "deleteReplicationPolicy"],
    param: "policy",
    keys: (id) => [replicationPolicies.key(id)],
  },
  {
    resource: "preheat-policy",
    operations: ["UpdatePolicy", "DeletePolicy"],
    param: "policy",
    keys: inProject(preheatPolicies.key),
  },
  {
    resource: "workload-identity",
    operations: ["sampanSaveWorkloadRule", "sampanDeleteWorkloadRule"],
    param: "robot",
    keys: (id) => [workloadRules.key(id)],
  },
];

interface Asked {
  readonly operation: string;
  readonly identity: Identity;
  readonly params: Readonly<Record<string, unknown>>;
  /** The parameter `project` is a name even if it consists of digits. */
  readonly isName: boolean;
}

/** If a commit fails, the record stays damaged and the handler reports that. */
export async function salvageRecords(context: Context, asked: Asked): Promise<void> {
  const { identity, operation, params } = asked;
  const repairIn = repairerOf(context, identity);
  if (repairIn === null) return;
  for (const { resource, operations, param = "", keys, finish } of kinds) {
    if (!operations.includes(operation) || (await context.auth.configuration()).read_only) continue;
    // The path of a preheat policy has its name, which is then that of the replacement.
    const id = idOf(String(params[param]).replace(/^damaged-/, ""));
    await runTransaction<null, never>(context.store, async (transaction) => {
      const repair = repairIn(transaction);
      const project = await projectOf(transaction, asked);
      if (!(await repairAll(repair, await keys(id, project, transaction)))) return ok(null);
      await finish?.(transaction, id, project);
      const name = `${id || project}: replaced a damaged record`;
      const outbox = createOutbox(transaction, { actor: repair.actor, occurredMs: repair.nowMs });
      outbox.add({ type: "managed", resource, operation: "update", name, project });
      return ok(null);
    });
  }
}

function idOf(param: unknown): number {
  return /^\d+$/.test(String(param)) && isSequenceNumber(Number(param)) ? Number(param) : 0;
}

/** Resolves the parameter as authorization does, but without the project's record. */
async function projectOf(reader: Reader, { params, isName }: Asked): Promise<ProjectName | null> {
  const id = isName ? 0 : idOf(params["project"]);
  const byId = id === 0 ? undefined : (await findProjectNames(reader, [id])).get(id);
  return byId ?? parseProjectName(String(params["project"] ?? ""));
}
