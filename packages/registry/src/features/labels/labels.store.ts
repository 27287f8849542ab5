// Label records. A label is global or belongs to a project.
//
// Deletion first marks a label as condemned, which hides it from all readers at once. It then
// removes the label from its artifacts in pages, and deletes the record last. Adding a label to an
// artifact locks the label's record, so a condemned label gains no artifacts.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import { createOutbox } from "../../events/outbox.ts";
import { readKey } from "../../meta/keys.ts";
import type { Attempt, CommitFailure } from "../../meta/outcome.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { isSequenceNumber, lineUpForNumber } from "../../meta/settings.ts";
import { idSequences, takeId } from "../imported-ids/ids.store.ts";
import { projectKey } from "../projects/project-keys.store.ts";
import { findProject } from "../projects/projects.store.ts";
import {
  labelKey,
  labelManifestsRange,
  labelNameKey,
  labelNamesRange,
  manifestLabelKey,
} from "./label-keys.store.ts";

const labelVersion = 1;

export interface Label {
  readonly id: number;
  readonly name: string;
  readonly description: string;
  readonly color: string;
  /** Null for a global label, which every project may use. */
  readonly project: LabelProject | null;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
}

export interface LabelProject {
  /** Ids are never reused, so a new project with the same name does not inherit the labels. */
  readonly id: number;
  readonly name: ProjectName;
}

interface LabelRecord extends Label {
  readonly condemned: boolean;
  /** The start timestamp of the creating transaction, by which a retry recognizes its own label. */
  readonly birthTs: string;
}

/** If a scope has more labels, only the first by name are listed. */
export const labelsListedMax = 10_000;

const projectIdOf = (project: LabelProject | null): number => project?.id ?? 0;

function decodeLabel(value: Uint8Array): LabelRecord {
  return decodeJson<LabelRecord>(value, labelVersion);
}

function labelIn({ condemned: _, birthTs: __, ...label }: LabelRecord): Label {
  return label;
}

export async function findLabel(reader: Reader, id: number): Promise<Label | null> {
  const [label = null] = await findLabels(reader, [id]);
  return label;
}

/** Like `findLabel`, but also returns a label whose deletion was interrupted. */
export async function findLabelToDelete(reader: Reader, id: number): Promise<Label | null> {
  const record = isSequenceNumber(id) ? await findRecord(reader, id) : null;
  return record === null ? null : labelIn(record);
}

/** Returns the labels in the order of `ids`, with null for an unknown or invalid id. */
export async function findLabels(
  reader: Reader,
  ids: readonly number[],
): Promise<(Label | null)[]> {
  const values = await reader.getMany(ids.filter(isSequenceNumber).map(labelKey));
  const labels = new Map<number, Label>();
  for (const value of values) {
    if (value === null) continue;
    const record = decodeLabel(value);
    if (!record.condemned) labels.set(record.id, labelIn(record));
  }
  return ids.map((id) => labels.get(id) ?? null);
}

/** Returns the labels of a project, or the global ones for null, sorted by name. */
export async function listLabels(reader: Reader, project: LabelProject | null): Promise<Label[]> {
  const range = labelNamesRange(projectIdOf(project));
  const entries = await reader.scan(range, { limit: labelsListedMax });
  const labels = await findLabels(
    reader,
    entries.map(({ value }) => decodeNumber(value)),
  );
  return labels.filter((label) => label !== null);
}

function encodeNumber(id: number): Uint8Array {
  return encodeJson(labelVersion, { id });
}

export function decodeNumber(value: Uint8Array): number {
  return decodeJson<{ readonly id: number }>(value, labelVersion).id;
}

export interface LabelFields {
  readonly name: string;
  readonly description: string;
  readonly color: string;
}

interface By {
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type LabelFailure =
  | { readonly code: "label-unknown" }
  /** Another label in the same scope has this name. */
  | { readonly code: "label-exists" }
  | { readonly code: "project-unknown" };

const labelSequence = idSequences.label;

export function createLabel(
  store: Store,
  what: LabelFields & By & { readonly project: LabelProject | null },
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
      await transaction.lock([projectKey(project.name)]);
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
    if ((await findRecord(transaction, label.id)) !== null) return ok(null);
    if ((await findByName(transaction, project, label.name)) !== null)
      return err({ code: "label-exists" });
    const found = await findProject(transaction, project.name);
    if (found?.id !== project.id) return err({ code: "project-unknown" });
    await transaction.lock([projectKey(project.name)]);
    putLabel(transaction, {
      ...label,
      project,
      condemned: false,
      birthTs: String(transaction.startTs),
    });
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
  const value = await reader.get(labelNameKey(projectIdOf(project), name));
  return value === null ? null : findRecord(reader, decodeNumber(value));
}

async function findRecord(reader: Reader, id: number): Promise<LabelRecord | null> {
  const value = await reader.get(labelKey(id));
  return value === null ? null : decodeLabel(value);
}

function putLabel(transaction: Transaction, record: LabelRecord): void {
  transaction.put(labelKey(record.id), encodeJson(labelVersion, record));
  const name = labelNameKey(projectIdOf(record.project), record.name);
  transaction.put(name, encodeNumber(record.id));
}

export function changeLabel(
  store: Store,
  what: LabelFields & By & { readonly id: number },
): Promise<Result<null, LabelFailure | CommitFailure>> {
  const { id, name, description, color, actor, nowMs } = what;
  return runTransaction<null, LabelFailure>(store, async (transaction) => {
    const record = await findRecord(transaction, id);
    if (record === null || record.condemned) return err({ code: "label-unknown" });
    if (name !== record.name) {
      const taken = await findByName(transaction, record.project, name);
      if (taken !== null) return err({ code: "label-exists" });
      transaction.delete(labelNameKey(projectIdOf(record.project), record.name));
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
  what: By & { readonly id: number },
): Promise<Result<null, { readonly code: "label-unknown" } | CommitFailure>> {
  const condemned = await runTransaction(store, (transaction, attempt) =>
    condemn(transaction, what, attempt),
  );
  if (!condemned.ok) return condemned;
  for (;;) {
    const page = await runTransaction<boolean, never>(store, async (transaction) => {
      const range = labelManifestsRange(what.id, null);
      const entries = await transaction.scan(range, { limit: manifestsPage, keysOnly: true });
      for (const { key } of entries) {
        transaction.delete(key);
        transaction.delete(manifestLabelKey(manifestIn(key), what.id));
      }
      if (entries.length === manifestsPage) return ok(true);
      transaction.delete(labelKey(what.id));
      return ok(false);
    });
    if (!page.ok) return page;
    if (!page.value) return ok(null);
  }
}

async function condemn(
  transaction: Transaction,
  { id, actor, nowMs }: By & { readonly id: number },
  attempt: Attempt,
): Promise<Result<null, { readonly code: "label-unknown" }>> {
  const record = await findRecord(transaction, id);
  if (record === null) return attempt.mayBeDone ? ok(null) : err({ code: "label-unknown" });
  if (record.condemned) return ok(null);
  transaction.put(labelKey(id), encodeJson(labelVersion, { ...record, condemned: true }));
  transaction.delete(labelNameKey(projectIdOf(record.project), record.name));
  addEvent(transaction, record, { operation: "delete", actor, nowMs });
  return ok(null);
}

/** Decodes the manifest from a key of `labelManifestsRange`. */
export function manifestIn(key: Uint8Array): { repository: RepositoryName; digest: Digest } {
  const segments = readKey(key);
  segments.u32();
  return { repository: segments.text() as RepositoryName, digest: segments.digest() };
}

/** Labels removed per transaction when a project is deleted. Each costs two keys. */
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
  const range = labelNamesRange(projectId);
  const entries = await transaction.scan(range, { limit: removedTogetherMax });
  const keys = entries.flatMap(({ value }) => readable(value, decodeNumber) ?? []).map(labelKey);
  for (const value of await transaction.getMany(keys)) {
    const record = readable(value, decodeLabel);
    if (record !== null && !record.condemned) onRemoved?.(labelIn(record));
  }
  for (const key of [...entries.map((entry) => entry.key), ...keys]) transaction.delete(key);
  return entries.length === removedTogetherMax;
}

function addEvent(
  transaction: Transaction,
  label: Label,
  what: By & { readonly operation: "create" | "update" | "delete" },
): void {
  const outbox = createOutbox(transaction, { actor: what.actor, occurredMs: what.nowMs });
  const { operation } = what;
  const project = label.project?.name ?? null;
  outbox.add({ type: "managed", resource: "label", operation, name: label.name, project });
}
