// Keeps a deleted project's settings for as long as its recycle bin. IDs are never reused, so a new project
// of the same name has none of them. The trusted signers and VEX documents are keyed by ID and may be
// large, so they stay where they are.

import { type Clock, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { keptRobots, listGroupMembers, listMembers } from "../../../access/index.ts";
import {
  Ages,
  type CommitFailure,
  type DeletedProject,
  deletedProjects,
  deletePage,
  ignoreUnreadable,
  keptProjects,
  keptSettings,
  type Project,
  type ProjectName,
  readAge,
  readable,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import {
  immutableRules,
  keptMsOf,
  keptSince,
  listedEntries,
  periodStartMs,
  quotaRecords,
  readTrashPeriod,
  unlimitedBytes,
} from "../../../content/index.ts";
import { findPolicy, listPreheatPolicies, listWebhooks } from "../../../delivery/index.ts";
import { scannerChoices } from "../../../security/index.ts";
import { purgeProjectRecords } from "../../tables.ts";
import type { Setting } from "./tables.store.ts";

/** The records that are copied as they are. Their order is stored. */
export const keysByName = (name: ProjectName) => [
  immutableRules.key(name),
  scannerChoices.key(name),
];

export function keepSetting(transaction: Transaction, projectId: number, setting: Setting): void {
  const id = setting.part === "members" ? 0 : setting.value.id;
  keptSettings.put(transaction, { projectId, part: setting.part, id }, setting);
}

/** Runs in the transaction that deletes the project, before its records are removed. */
export async function keepProject(
  transaction: Transaction,
  project: Project,
  { actor, nowMs: deletedMs }: { readonly actor: string; readonly nowMs: number },
): Promise<void> {
  const { id, name } = project;
  const [quota, ...stored] = await transaction.getMany([
    quotaRecords.key(name),
    ...keysByName(name),
  ]);
  const hardBytes = readable(quota, quotaRecords.decode)?.hardBytes ?? unlimitedBytes;
  const values = stored.map((value) => value && Buffer.from(value).toString("base64"));
  const record: DeletedProject = { project, actor, deletedMs, hardBytes, values };
  keptProjects.put(transaction, id, record);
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
  for (;;) {
    const step = await runTransaction<"more" | "done", never>(store, async (transaction) => {
      const deleted = await keptProjects.get(transaction, id);
      if (deleted === null) return ok("done");
      if (
        (await deletePage(transaction, keptSettings.range({ projectId: id }))) ||
        (await deletePage(transaction, keptRobots.range({ projectId: id })))
      ) {
        keptProjects.put(transaction, id, { ...deleted, isForgotten: true });
        return ok("more");
      }
      await purgeProjectRecords(transaction, deleted.project);
      keptProjects.delete(transaction, id);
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
      const range = listedEntries.range({ projectId: project.id });
      return (await listedEntries.readable.scan(reader, range, { limit: 1 })).length === 0;
    }
    for await (const deleted of deletedProjects(reader)) {
      if (deleted.isForgotten || (await isDue(deleted)))
        await forgetProject(store, deleted.project.id);
    }
  });
}
