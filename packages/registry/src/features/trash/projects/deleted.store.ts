// Keeps a deleted project's settings for as long as its recycle bin. IDs are never reused, so a new project
// of the same name has none of them. The trusted signers and VEX documents are keyed by ID and may be
// large, so they stay where they are.

import { type Clock, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { deferredProjectCleanups } from "../../../content/cleanup.ts";
import type { ProjectName } from "../../../core/project-name.ts";
import { Ages, readAge } from "../../../meta/ages/ages.ts";
import { type CommitFailure, runTransaction } from "../../../meta/outcome.ts";
import { ignoreUnreadable, readable } from "../../../meta/record-bytes.ts";
import { isSequenceNumber } from "../../../meta/settings.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { immutableTagsKey } from "../../immutability/immutable-keys.store.ts";
import type { Label } from "../../labels/labels.store.ts";
import {
  type GroupMember,
  listGroupMembers,
  listMembers,
  type Member,
} from "../../members/members.store.ts";
import type { Policy as PreheatPolicy } from "../../preheat/policy.core.ts";
import { listPolicies as listPreheatPolicies } from "../../preheat/records.store.ts";
import type { Project } from "../../projects/projects.store.ts";
import { unlimitedBytes } from "../../quotas/quota.core.ts";
import { quotaKey } from "../../quotas/quota-keys.store.ts";
import { decodeQuota } from "../../quotas/quota-records.store.ts";
import { deletePage } from "../../replication/records.store.ts";
import type { Policy as RetentionPolicy } from "../../retention/policy.core.ts";
import { findPolicy } from "../../retention/records.store.ts";
import { choiceKey } from "../../scanners/registrations.store.ts";
import { listPolicies as listWebhooks } from "../../webhooks/policies.store.ts";
import type { Policy as Webhook } from "../../webhooks/policy.core.ts";
import { entriesRange } from "../entries/keys.store.ts";
import { decodeRecord, findRecord, putRecord, rowsIn } from "../entries/records.store.ts";
import { keptMsOf, keptSince, periodStartMs, readTrashPeriod } from "../period/period.store.ts";
import {
  deletedProjectKey,
  deletedProjectsRange,
  keptRobotsRange,
  settingKey,
  settingsRange,
} from "../restore/keys.store.ts";

export interface DeletedProject {
  readonly project: Project;
  readonly actor: string;
  readonly deletedMs: number;
  readonly hardBytes: number;
  /** The values of `keysByName`, in base64. */
  readonly values: readonly (string | null)[];
  /** Its settings are being removed, so it can no longer be restored. */
  readonly isForgotten?: boolean;
}

/** The records that are copied as they are. Their order is stored. */
export const keysByName = (name: ProjectName) => [immutableTagsKey(name), choiceKey(name)];

/** The settings that do not restrict pulls or pushes, and so may come back after the project. */
export type Setting =
  | { readonly part: "label"; readonly value: Label }
  | { readonly part: "members"; readonly value: readonly (Member | GroupMember)[] }
  | { readonly part: "preheat"; readonly value: PreheatPolicy }
  | { readonly part: "retention"; readonly value: RetentionPolicy }
  | { readonly part: "webhook"; readonly value: Webhook };

export function keepSetting(transaction: Transaction, projectId: number, setting: Setting): void {
  const id = setting.part === "members" ? 0 : setting.value.id;
  putRecord(transaction, settingKey(projectId, setting.part, id), setting);
}

/** Runs in the transaction that deletes the project, before its records are removed. */
export async function keepProject(
  transaction: Transaction,
  project: Project,
  { actor, nowMs: deletedMs }: { readonly actor: string; readonly nowMs: number },
): Promise<void> {
  const { id, name } = project;
  const [quota, ...stored] = await transaction.getMany([quotaKey(name), ...keysByName(name)]);
  const hardBytes = readable(quota, decodeQuota)?.hardBytes ?? unlimitedBytes;
  const values = stored.map((value) => value && Buffer.from(value).toString("base64"));
  const record: DeletedProject = { project, actor, deletedMs, hardBytes, values };
  putRecord(transaction, deletedProjectKey(id), record);
  const keep = (setting: Setting) => keepSetting(transaction, id, setting);
  const members = [
    ...(await listMembers(transaction, name)),
    ...(await listGroupMembers(transaction, name)),
  ];
  if (members.length > 0) keep({ part: "members", value: members });
  for (const value of await listWebhooks(transaction, id)) keep({ part: "webhook", value });
  for (const value of (await listPreheatPolicies(transaction, id).catch(ignoreUnreadable)) ?? [])
    keep({ part: "preheat", value });
  const retention = await findPolicy(transaction, Number(project.metadata["retention_id"])).catch(
    ignoreUnreadable,
  );
  if (retention !== null) keep({ part: "retention", value: retention });
}

export async function findDeletedProject(
  reader: Reader,
  id: number,
): Promise<DeletedProject | null> {
  const found = isSequenceNumber(id)
    ? await findRecord<DeletedProject>(reader, deletedProjectKey(id))
    : null;
  return found?.isForgotten ? null : found;
}

/** Yields the highest ID first, and includes the forgotten projects. */
export async function* deletedProjects(reader: Reader): AsyncGenerator<DeletedProject> {
  for await (const { value } of rowsIn(reader, deletedProjectsRange(), true)) {
    const deleted = readable(value, decodeRecord<DeletedProject>);
    if (deleted !== null) yield deleted;
  }
}

/** Returns the IDs of the groups that would get a role back if a deleted project were restored. */
export async function keptGroupIds(reader: Reader): Promise<Set<number>> {
  const ids = new Set<number>();
  for await (const { project } of deletedProjects(reader)) {
    const value = await reader.get(settingKey(project.id, "members", 0));
    const setting = readable(value, decodeRecord<Setting>);
    if (setting?.part !== "members") continue;
    for (const member of setting.value) if ("groupId" in member) ids.add(member.groupId);
  }
  return ids;
}

export async function expiryMsOf(
  clock: Clock,
  reader: Reader,
  deleted: DeletedProject,
): Promise<number> {
  const period = await readTrashPeriod(reader, deleted.project);
  const ages = new Ages(clock);
  await ages.load(reader);
  return periodStartMs(ages, period, deleted.deletedMs) + keptMsOf(period, deleted.deletedMs);
}

/** Removes the project's settings for good. It does nothing if the project has been restored. */
export async function forgetProject(
  store: Store,
  id: number,
  onDone?: (transaction: Transaction) => void,
): Promise<Result<null, CommitFailure>> {
  const key = deletedProjectKey(id);
  for (;;) {
    const step = await runTransaction<"more" | "done", never>(store, async (transaction) => {
      const deleted = await findRecord<DeletedProject>(transaction, key);
      if (deleted === null) return ok("done");
      if (
        (await deletePage(transaction, settingsRange(id))) ||
        (await deletePage(transaction, keptRobotsRange(id)))
      ) {
        putRecord(transaction, key, { ...deleted, isForgotten: true });
        return ok("more");
      }
      for (const cleanup of deferredProjectCleanups) await cleanup(transaction, deleted.project);
      transaction.delete(key);
      onDone?.(transaction);
      return ok("done");
    });
    if (!step.ok) return step;
    if (step.value === "done") return ok(null);
  }
}

/** A commit that fails is left to the next call. */
export function expireDeletedProjects(store: Store, clock: Clock): Promise<void> {
  return withSnapshot(store, async (reader) => {
    async function isDue({ project, deletedMs }: DeletedProject): Promise<boolean> {
      const period = await readTrashPeriod(reader, project);
      const ageMs = await readAge(clock, store, keptSince(period, deletedMs));
      if (ageMs < keptMsOf(period, deletedMs)) return false;
      // An entry needs its project, and outlasts it if the project was deleted by a late clock.
      const [entry] = await reader.scan(entriesRange(project.id), { limit: 1 });
      return readable(entry?.value, decodeRecord) === null;
    }
    for await (const deleted of deletedProjects(reader)) {
      if (deleted.isForgotten || (await isDue(deleted)))
        await forgetProject(store, deleted.project.id);
    }
  });
}
