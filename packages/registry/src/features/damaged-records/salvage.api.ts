// Lets a system administrator change or delete an object whose record is damaged. Before the request is
// handled, the record is replaced with a readable one that allows nothing. Handlers therefore need no
// special case, and a request that then fails has opened no access.

import { ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { Identity } from "../../auth/identity.ts";
import { createPasswords } from "../../auth/passwords/passwords.ts";
import { type ProjectName, parseProjectName } from "../../core/project-name.ts";
import type { EventBody } from "../../events/event.ts";
import { createOutbox } from "../../events/outbox.ts";
import type { Context } from "../../management/route.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import { findProject, findProjectNames } from "../projects/projects.store.ts";
import { findUserNames } from "../users/users.store.ts";
import {
  salvageMembers,
  salvageMemberships,
  salvageRobot,
  salvageUser,
  salvageWorkloadRules,
} from "./accounts.store.ts";
import {
  salvagePreheat,
  salvageReplication,
  salvageRetention,
  salvageWebhook,
} from "./policies.ts";
import { salvageImmutableRules, salvageProject, salvageQuota } from "./projects.store.ts";
import type { Salvage } from "./salvage.store.ts";

interface Kind {
  readonly resource: Extract<EventBody, { type: "managed" }>["resource"];
  readonly operations: readonly string[];
  /** The path parameter that has the object's ID. */
  readonly param?: string;
  /** Returns true if it replaced a record. `id` is 0 if the path has no valid one. */
  replace(salvage: Salvage, id: number, project: ProjectName | null): Promise<boolean>;
}

const kinds: readonly Kind[] = [
  {
    resource: "project",
    operations: ["updateProject", "deleteProject"],
    replace: async (salvage, _, project) => project !== null && salvageProject(salvage, project),
  },
  {
    resource: "quota",
    operations: ["updateQuota", "updateProject"],
    param: "id",
    async replace(salvage, id, inPath) {
      const project = inPath ?? (await findProjectNames(salvage.transaction, [id])).get(id);
      return project !== undefined && salvageQuota(salvage, project);
    },
  },
  {
    resource: "user",
    operations: ["updateUserProfile", "updateUserPassword", "sampanSetUserDisabled", "deleteUser"],
    param: "user",
    async replace(salvage, id) {
      const name = (await findUserNames(salvage.transaction, [id])).get(id);
      return name !== undefined && salvageUser(salvage, name);
    },
  },
  { resource: "member", operations: ["deleteUser"], param: "user", replace: salvageMemberships },
  {
    resource: "robot",
    operations: ["UpdateRobot", "DeleteRobot"],
    param: "robot",
    replace: salvageRobot,
  },
  {
    resource: "member",
    operations: ["updateProjectMember", "deleteProjectMember"],
    param: "member",
    replace: async (salvage, id, project) =>
      project !== null && salvageMembers(salvage, project, id),
  },
  {
    resource: "webhook-policy",
    operations: ["UpdateWebhookPolicyOfProject", "DeleteWebhookPolicyOfProject"],
    param: "policy",
    async replace(salvage, id, name) {
      const project = name && (await findProject(salvage.transaction, name));
      return project !== null && salvageWebhook(salvage, project, id);
    },
  },
  {
    resource: "webhook-policy",
    operations: ["sampanUpdateSystemWebhook", "sampanDeleteSystemWebhook"],
    param: "policy",
    replace: (salvage, id) => salvageWebhook(salvage, null, id),
  },
  {
    resource: "immutable-tag",
    operations: ["CreateImmuRule", "UpdateImmuRule", "DeleteImmuRule"],
    param: "rule",
    replace: async (salvage, id, project) =>
      project !== null && salvageImmutableRules(salvage, project, id),
  },
  {
    resource: "retention-policy",
    operations: ["updateRetention", "deleteRetention"],
    param: "policy",
    replace: salvageRetention,
  },
  {
    resource: "replication-policy",
    operations: ["updateReplicationPolicy", "deleteReplicationPolicy"],
    param: "policy",
    replace: salvageReplication,
  },
  {
    resource: "preheat-policy",
    operations: ["UpdatePolicy", "DeletePolicy"],
    param: "policy",
    async replace(salvage, id, name) {
      const project = name && (await findProject(salvage.transaction, name));
      return project !== null && salvagePreheat(salvage, project, id);
    },
  },
  {
    resource: "workload-identity",
    operations: ["sampanSaveWorkloadRule", "sampanDeleteWorkloadRule"],
    param: "robot",
    replace: salvageWorkloadRules,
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
export async function salvageRecords({ env, store, auth }: Context, asked: Asked): Promise<void> {
  const { identity, operation, params } = asked;
  if (identity.type !== "user" || !identity.admin || identity.limit !== undefined) return;
  const unusableHash = () => createPasswords(env).unusable();
  for (const { resource, operations, param = "", replace } of kinds) {
    if (!operations.includes(operation) || (await auth.configuration()).read_only) continue;
    // The path of a preheat policy has its name, which is then that of the replacement.
    const id = idOf(String(params[param]).replace(/^damaged-/, ""));
    await runTransaction<null, never>(store, async (transaction) => {
      const by = { actor: identity.name, nowMs: env.clock.now() };
      const project = await projectOf(transaction, asked);
      if (!(await replace({ transaction, unusableHash, ...by }, id, project))) return ok(null);
      const name = `${id || project}: replaced a damaged record`;
      const outbox = createOutbox(transaction, { actor: by.actor, occurredMs: by.nowMs });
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
