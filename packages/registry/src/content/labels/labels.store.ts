// Label records. A label is global or belongs to a project.
//
// Deletion first marks a label as condemned, which hides it from all readers at once. It then
// removes the label from its artifacts in pages, and deletes the record last. Adding a label to an
// artifact locks the label's record, so a condemned label gains no artifacts.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  type Attempt,
  type CommitFailure,
  createOutbox,
  findProject,
  idSequences,
  isSequenceNumber,
  lineUpForNumber,
  type PageWindow,
  projectRecords,
  readable,
  runTransaction,
  takeId,
} from "../../base/index.ts";
import { noteLabelForJournal } from "../journal/notes.store.ts";
import {
  deleteAssignment,
  type Label,
  type LabelProject,
  type LabelRecord,
  labelManifests,
  labelNames,
  labelRecords,
} from "./tables.store.ts";

export type { Label, LabelProject };

/** If a scope has more labels, only the first by name are listed. */
export const labelsListedMax = 10_000;

const nameIdOf = ({ project, name }: Pick<Label, "project" | "name">) => ({
  projectId: project?.id ?? 0,
  name,
});

function labelIn({ condemned: _, birthTs: __, ...label }: LabelRecord): Label {
  return label;
}

export async function findLabel(reader: Reader, id: number): Promise<Label | null> {
  const [label = null] = await findLabels(reader, [id]);
  return label;
}

/** Like `findLabel`, but also returns a label whose deletion was interrupted. */
export async function findLabelToDelete(reader: Reader, id: number): Promise<Label | null> {
  const record = isSequenceNumber(id) ? await labelRecords.get(reader, id) : null;
  return record === null ? null : labelIn(record);
}

/** Returns the labels in the order of `ids`, with null for an unknown or invalid id. */
export async function findLabels(
  reader: Reader,
  ids: readonly number[],
): Promise<(Label | null)[]> {
  const labels = new Map<number, Label>();
  for (const record of await labelRecords.getMany(reader, ids.filter(isSequenceNumber))) {
    if (record !== null && !record.condemned) labels.set(record.id, labelIn(record));
  }
  return ids.map((id) => labels.get(id) ?? null);
}

/** Returns the readable labels of a project, or the global ones for null, sorted by name. */
export async function listLabels(reader: Reader, project: LabelProject | null): Promise<Label[]> {
  return readableLabels(reader, await listLabelIds(reader, project));
}

/** Returns a page of the same labels, sorted by ID. A damaged label is counted, but left out. */
export async function pageLabels(
  reader: Reader,
  project: LabelProject | null,
  { skip, limit }: Omit<PageWindow, "reverse">,
): Promise<{ items: Label[]; total: number }> {
  const ids = (await listLabelIds(reader, project)).sort((a, b) => a - b);
  return { items: await readableLabels(reader, ids.slice(skip, skip + limit)), total: ids.length };
}

async function listLabelIds(reader: Reader, project: LabelProject | null): Promise<number[]> {
  const range = labelNames.range({ projectId: project?.id ?? 0 });
  const rows = await labelNames.readable.scan(reader, range, { limit: labelsListedMax });
  return rows.map(({ value }) => value.id);
}

async function readableLabels(reader: Reader, ids: readonly number[]): Promise<Label[]> {
  const records = await labelRecords.readable.getMany(reader, ids);
  return records.flatMap((record) => (record === null || record.condemned ? [] : labelIn(record)));
}

export interface LabelFields {
  readonly name: string;
  readonly description: string;
  readonly color: string;
}

export type LabelFailure =
  | { readonly code: "label-unknown" }
  /** Another label in the same scope has this name. */
  | { readonly code: "label-exists" }
  | { readonly code: "project-unknown" };

const labelSequence = idSequences.label;

export function createLabel(
  store: Store,
  what: LabelFields & Actor & { readonly project: LabelProject | null },
): Promise<Result<Label, LabelFailure | CommitFailure>> {
  const { project, actor, nowMs } = what;
  return runTransaction<Label, LabelFailure>(store, async (transaction, attempt) => {
    await lineUpForNumber(transaction, labelSequence, attempt);
    const taken = await findByName(transaction, project, what.name);
    if (taken !== null && attempt.isOurs(BigInt(taken.birthTs))) return ok(labelIn(taken));
    if (taken !== null) return err({ code: "label-exists" });
    if (project !== null) {
      const found = await findProject(transaction, project.name);
      if (found?.id !== project.id) return err({ code: "project-unknown" });
      // Conflicts with a concurrent deletion of the project, which would miss the new label.
      await transaction.lock([projectRecords.key(project.name)]);
    }
    const label: Label = {
      id: await takeId(transaction, "label", { ...what, project: project?.name }),
      name: what.name,
      description: what.description,
      color: what.color,
      project,
      createdMs: nowMs,
      updatedMs: nowMs,
    };
    putLabel(transaction, { ...label, condemned: false, birthTs: String(transaction.startTs) });
    addEvent(transaction, label, { operation: "create", actor, nowMs });
    return ok(label);
  });
}

/** Recreates a label of a restored project with its old ID, by which the recycle bin refers to it. */
export function restoreLabel(
  store: Store,
  label: Label,
  project: LabelProject,
): Promise<Result<null, LabelFailure | CommitFailure>> {
  return runTransaction<null, LabelFailure>(store, async (transaction) => {
    if ((await labelRecords.get(transaction, label.id)) !== null) return ok(null);
    if ((await findByName(transaction, project, label.name)) !== null)
      return err({ code: "label-exists" });
    const found = await findProject(transaction, project.name);
    if (found?.id !== project.id) return err({ code: "project-unknown" });
    await transaction.lock([projectRecords.key(project.name)]);
    putLabel(transaction, {
      ...label,
      project,
      condemned: false,
      birthTs: String(transaction.startTs),
    });
    noteLabelForJournal(transaction, project.name, label.id);
    return ok(null);
  });
}

/** Returns the global label and the project's label with this name, as far as they exist. */
export async function findLabelsNamed(
  reader: Reader,
  project: LabelProject,
  name: string,
): Promise<Label[]> {
  const found = await Promise.all([null, project].map((scope) => findByName(reader, scope, name)));
  return found.filter((record) => record !== null).map(labelIn);
}

async function findByName(
  reader: Reader,
  project: LabelProject | null,
  name: string,
): Promise<LabelRecord | null> {
  const row = await labelNames.get(reader, nameIdOf({ project, name }));
  return row && labelRecords.get(reader, row.id);
}

function putLabel(transaction: Transaction, record: LabelRecord): void {
  labelRecords.put(transaction, record.id, record);
  labelNames.put(transaction, nameIdOf(record), { id: record.id });
}

export function changeLabel(
  store: Store,
  what: LabelFields & Actor & { readonly id: number },
): Promise<Result<null, LabelFailure | CommitFailure>> {
  const { id, name, description, color, actor, nowMs } = what;
  return runTransaction<null, LabelFailure>(store, async (transaction) => {
    const record = await labelRecords.get(transaction, id);
    if (record === null || record.condemned) return err({ code: "label-unknown" });
    if (name !== record.name) {
      const taken = await findByName(transaction, record.project, name);
      if (taken !== null) return err({ code: "label-exists" });
      labelNames.delete(transaction, nameIdOf(record));
    }
    const changed = { ...record, name, description, color, updatedMs: nowMs };
    putLabel(transaction, changed);
    addEvent(transaction, changed, { operation: "update", actor, nowMs });
    return ok(null);
  });
}

/** Each manifest costs two keys of the transaction. */
const manifestsPage = 1_000;

/**
 * Deletes a label. Readers stop seeing it after the first transaction. If a later one fails,
 * calling this again resumes the deletion.
 */
export async function deleteLabel(
  store: Store,
  what: Actor & { readonly id: number },
): Promise<Result<null, { readonly code: "label-unknown" } | CommitFailure>> {
  const condemned = await runTransaction(store, (transaction, attempt) =>
    condemn(transaction, what, attempt),
  );
  if (!condemned.ok) return condemned;
  for (;;) {
    const page = await runTransaction<boolean, never>(store, async (transaction) => {
      const range = labelManifests.range({ labelId: what.id });
      const ids = await labelManifests.scanIds(transaction, range, { limit: manifestsPage });
      for (const id of ids) deleteAssignment(transaction, id);
      if (ids.length === manifestsPage) return ok(true);
      labelRecords.delete(transaction, what.id);
      return ok(false);
    });
    if (!page.ok) return page;
    if (!page.value) return ok(null);
  }
}

async function condemn(
  transaction: Transaction,
  { id, actor, nowMs }: Actor & { readonly id: number },
  attempt: Attempt,
): Promise<Result<null, { readonly code: "label-unknown" }>> {
  const record = await labelRecords.get(transaction, id);
  if (record === null) return attempt.mayBeDone ? ok(null) : err({ code: "label-unknown" });
  if (record.condemned) return ok(null);
  labelRecords.put(transaction, id, { ...record, condemned: true });
  labelNames.delete(transaction, nameIdOf(record));
  addEvent(transaction, record, { operation: "delete", actor, nowMs });
  return ok(null);
}

/** Labels removed per transaction when a project is deleted. Each costs three keys. */
const removedTogetherMax = 200;

/**
 * Removes a page of the project's labels, in a transaction that has found the project empty, so
 * that no artifact has them. Returns true if there may be more, which need another transaction.
 */
export async function removeProjectLabels(
  transaction: Transaction,
  projectId: number,
  onRemoved?: (label: Label) => void,
): Promise<boolean> {
  const entries = await transaction.scan(labelNames.range({ projectId }), {
    limit: removedTogetherMax,
  });
  const ids = entries.flatMap(({ value }) => readable(value, labelNames.decode)?.id ?? []);
  for (const record of await labelRecords.readable.getMany(transaction, ids)) {
    if (record === null || record.condemned) continue;
    onRemoved?.(labelIn(record));
    if (record.project !== null) noteLabelForJournal(transaction, record.project.name, record.id);
  }
  for (const { key } of entries) transaction.delete(key);
  for (const id of ids) labelRecords.delete(transaction, id);
  return entries.length === removedTogetherMax;
}

function addEvent(
  transaction: Transaction,
  label: Label,
  what: Actor & { readonly operation: "create" | "update" | "delete" },
): void {
  const outbox = createOutbox(transaction, { actor: what.actor, occurredMs: what.nowMs });
  const { operation } = what;
  const project = label.project?.name ?? null;
  outbox.add({
    type: "managed",
    resource: "label",
    operation,
    name: label.name,
    project,
    labelId: label.id,
  });
}
