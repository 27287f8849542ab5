// Brings a deleted project back with its old ID, and so with its recycle bin and tag history. One
// transaction restores all that restricts pulls and pushes, and queues the job that restores the rest.

import { err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { addMember, findGroupById, findUserById } from "../../../access/index.ts";
import {
  type Actor,
  addExecution,
  type CommitFailure,
  createOutbox,
  type Execution,
  FinalJobError,
  findDeletedProject,
  findProject,
  findProjectById,
  isReadOnly,
  keptProjects,
  keptSettings,
  lineUpForJobNumbers,
  listExecutions,
  type Project,
  type ProjectName,
  readable,
  rowsIn,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import { addQuota, restoreLabel } from "../../../content/index.ts";
import {
  findPolicy,
  listPreheatPolicies,
  removePreheatPolicy,
  removeRetentionPolicy,
  savePreheatPolicy,
  saveRetentionPolicy,
  saveWebhook,
} from "../../../delivery/index.ts";
import { insertProject } from "../../lifecycle/project-creation.store.ts";
import { executionFor } from "../plans/queue.ts";
import { keysByName } from "./deleted.store.ts";
import { restoreRobots } from "./robots.store.ts";
import type { Setting } from "./tables.store.ts";

type RevivalFailure = { readonly code: "project-unknown" } | { readonly code: "project-exists" };

/** Returns the job. */
export function reviveProject(
  store: Store,
  { id, name }: { readonly id: number; readonly name: ProjectName },
  { actor, nowMs }: Actor,
): Promise<Result<Execution, RevivalFailure | CommitFailure>> {
  const selection = { projectId: id, overwrite: false, askedMs: nowMs };
  const job = executionFor({ project: name }, { selection, actor });
  return runTransaction<Execution, RevivalFailure>(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const deleted = await findDeletedProject(transaction, id);
    if (deleted === null) {
      const jobs = await listExecutions(transaction, job.vendor);
      const own = jobs.find(({ birthTs }) => attempt.isOurs(BigInt(birthTs)));
      return own === undefined ? err({ code: "project-unknown" }) : ok(own);
    }
    if ((await findProject(transaction, name)) !== null) return err({ code: "project-exists" });
    const { retention_id: policyId, ...metadata } = deleted.project.metadata;
    // These policies are deleted soon after their project, and have its old name until then.
    const policy = await findPolicy(transaction, Number(policyId));
    if (policy !== null) await removeRetentionPolicy(transaction, policy.id, nowMs);
    for (const each of await listPreheatPolicies(transaction, id))
      await removePreheatPolicy(transaction, each, nowMs);
    const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
    insertProject(transaction, outbox, { ...deleted.project, name, metadata, updatedMs: nowMs });
    addQuota(transaction, name, { hardBytes: deleted.hardBytes, nowMs });
    for (const [index, key] of keysByName(name).entries()) {
      const value = deleted.values[index];
      if (value) transaction.put(key, Buffer.from(value, "base64"));
    }
    keptProjects.delete(transaction, id);
    return ok(await addExecution(transaction, job));
  });
}

/** Restores the settings that the project still lacks. Drops those that are refused, and returns why. */
export function restoreSettings(store: Store, id: number, by: Actor): Promise<Set<string>> {
  return withSnapshot(store, async (reader) => {
    const project = await findProjectById(reader, id);
    if (project === null) throw new FinalJobError("cannot restore: the project was deleted");
    const robots = await restoreRobots(store, id, by);
    if (!robots.ok && robots.error.code === "project-unknown")
      throw new FinalJobError("cannot restore: the project was deleted");
    if (!robots.ok)
      throw new Error(`cannot restore the robots of ${project.name}: ${robots.error.code}`);
    const refused = robots.value;
    for await (const { key, value } of rowsIn(reader, keptSettings.range({ projectId: id }))) {
      if (await isReadOnly(store))
        throw new FinalJobError("cannot restore: the registry is in read-only mode");
      const setting = readable(value, keptSettings.decode) as Setting | null;
      if (setting === null)
        refused.add(`cannot restore a setting of ${project.name}: its record is unreadable`);
      const check = (saved: Saved) => {
        if (saved.ok) return;
        const { code, message = code.replaceAll("-", " ") } = saved.error;
        const text = `cannot restore a setting of ${project.name} (${setting?.part}): ${message}`;
        if (["contended", "undetermined", "project-unknown"].includes(code)) throw new Error(text);
        refused.add(text);
      };
      for await (const saved of setting ? save(store, project, setting, by) : []) check(saved);
      const removed = await runTransaction(store, async (transaction) => {
        if ((await findProjectById(transaction, id)) === null)
          return err({ code: "project-unknown" });
        transaction.delete(key);
        return ok(null);
      });
      check(removed);
    }
    return refused;
  });
}

type Saved = Result<unknown, { readonly code: string; readonly message?: string }>;

async function* save(
  store: Store,
  { id, name }: Project,
  { part, value }: Setting,
  by: Actor,
): AsyncGenerator<Saved> {
  const created = { id: null, project: name, projectId: id };
  if (part === "label") yield restoreLabel(store, value, { id, name });
  else if (part === "retention") yield saveRetentionPolicy(store, { ...value, ...created }, by);
  else if (part === "preheat") yield savePreheatPolicy(store, { ...created, fields: value }, by);
  else if (part === "webhook")
    yield saveWebhook(store, { ...created, origin: value.origin, fields: value }, by);
  else for (const member of value) yield restoreMember(store, { ...member, ...by, project: name });
}

async function restoreMember(
  store: Store,
  member: Parameters<typeof addMember>[1],
): Promise<Saved> {
  const added = await addMember(store, member);
  if (added.ok || added.error.code !== "role-unknown") return added;
  const who = await withSnapshot<{ readonly name: string } | null>(store, (reader) =>
    "groupId" in member
      ? findGroupById(reader, member.groupId)
      : findUserById(reader, member.userId),
  );
  const message = `the role of ${who?.name ?? "a member"} was deleted; add the member again`;
  return err({ ...added.error, message });
}
