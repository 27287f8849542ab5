// Adds the journal's labels, and gives each manifest the labels that it had. A label keeps its ID, by
// which the journal and the recycle bin refer to it.

import type { Transaction } from "@sampan/kv/txn";
import { createOutbox, findProject, idSequences, reserveNumber, takeId } from "../../base/index.ts";
import {
  artifactLabelsMax,
  findLabel,
  type LabelRecord,
  labelNames,
  labelRecords,
  mayHave,
  writeArtifactLabel,
} from "../../content/index.ts";
import type { LabelEntry, ManifestEntry } from "../journal/entries.core.ts";
import { labelChangedMs } from "../journal/precedence.core.ts";
import type { Deletions } from "./deletions.store.ts";
import { displacedInfix } from "./owners.core.ts";
import { rebuildActor } from "./projects.store.ts";
import type { Outcome } from "./report.core.ts";

export interface RebuiltLabel {
  /** The label that the entry's manifests get. Rules match names, so it is one of the entry's name. */
  readonly id: number;
  readonly isAdded: boolean;
}

/** `waiting` has the labels that follow, of which one may still have this one's name. */
export async function rebuildLabel(
  transaction: Transaction,
  entry: LabelEntry,
  { waiting, nowMs }: { readonly waiting: ReadonlyMap<number, LabelEntry>; readonly nowMs: number },
): Promise<RebuiltLabel> {
  const { name, description, color, createdMs, updatedMs } = entry;
  const owner = entry.project && (await findProject(transaction, entry.project));
  // Only a dry run lacks the project.
  if (entry.project !== null && owner === null) return { id: entry.id, isAdded: true };
  const project = owner && { id: owner.id, name: owner.name };
  const stored = await labelRecords.readable.get(transaction, entry.id);
  const isOwn = stored?.createdMs === createdMs && stored.project?.id === project?.id;
  const own = isOwn ? stored : null;
  if (own !== null && (own.condemned || own.updatedMs >= updatedMs))
    return { id: own.id, isAdded: false };
  const row = await labelNames.readable.get(transaction, { projectId: project?.id ?? 0, name });
  const holder = row && (await labelRecords.readable.get(transaction, row.id));
  if (holder !== null && holder.id !== own?.id) {
    const next = waiting.get(holder.id);
    if (next === undefined || next.updatedMs <= holder.updatedMs)
      return { id: holder.id, isAdded: false };
    // The holder keeps its time of update, so that it gets its new name in its own turn.
    putLabel(transaction, { ...holder, name: `${name}${displacedInfix}${holder.id}` }, holder);
  }
  let { id } = entry;
  if (stored === null) await reserveNumber(transaction, idSequences.label, id);
  else if (own === null) id = await takeId(transaction, "label", { name, actor: rebuildActor });
  const fields = { id, name, description, color, project, createdMs, updatedMs };
  putLabel(transaction, { ...fields, condemned: false, birthTs: String(transaction.startTs) }, own);
  createOutbox(transaction, { actor: rebuildActor, occurredMs: nowMs }).add({
    type: "managed",
    resource: "label",
    operation: own === null ? "create" : "update",
    name,
    project: entry.project,
    labelId: id,
  });
  return { id, isAdded: own === null };
}

function putLabel(transaction: Transaction, label: LabelRecord, before: LabelRecord | null): void {
  const projectId = label.project?.id ?? 0;
  if (before !== null) labelNames.delete(transaction, { projectId, name: before.name });
  labelRecords.put(transaction, label.id, label);
  labelNames.put(transaction, { projectId, name: label.name }, { id: label.id });
}

export interface LabelOptions {
  /** The stored ID of each label of the journal that has come back. */
  readonly labelIds: ReadonlyMap<number, number>;
  readonly deletions: Deletions;
  readonly nowMs: number;
  readonly isDryRun: boolean;
}

/** Removes a stored label only if the journal has seen its removal. */
export async function rebuildAssignments(
  transaction: Transaction,
  { entry, stored }: { readonly entry: ManifestEntry; readonly stored: readonly number[] },
  { labelIds, deletions, nowMs, isDryRun }: LabelOptions,
  outcome: Outcome,
): Promise<void> {
  const { repository, digest, labels } = entry;
  if (labels === undefined) return;
  const changedMs = (id: number) => labelChangedMs(entry, id);
  const isCurrent = (id: number) => deletions.assignedMs(entry, id) <= changedMs(id);
  const wanted = new Set(labels.filter(isCurrent).flatMap((id) => labelIds.get(id) ?? []));
  const removed = stored.filter(
    (id) => !wanted.has(id) && !labels.includes(id) && changedMs(id) > 0 && isCurrent(id),
  );
  const added = [...wanted].filter((id) => !stored.includes(id));
  let count = stored.length;
  for (const labelId of [...removed, ...added]) {
    const label = await findLabel(transaction, labelId);
    const operation = wanted.has(labelId) ? "create" : "delete";
    if (!isDryRun && (label === null || !mayHave(repository, label))) continue;
    if (operation === "create" && count >= artifactLabelsMax) {
      outcome.omitted.push(["refused", `${repository}@${digest} (labels-too-many)`]);
      return;
    }
    count += operation === "create" ? 1 : -1;
    if (operation === "create") outcome.added.push("assignments");
    const what = { repository, digest, labelId, actor: rebuildActor, nowMs };
    await writeArtifactLabel(transaction, what, { operation, name: label?.name ?? "" });
  }
}
