// The records of labels. An assignment has two rows, one under the manifest and one under the label.

import type { Reader, Transaction } from "@sampan/kv/txn";
import {
  digest,
  empty,
  fields,
  findRow,
  json,
  keyAfter,
  type Owners,
  type ProjectName,
  projectIds,
  repository,
  type Table,
  table,
  text,
  u32,
} from "../../base/index.ts";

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

export interface LabelRecord extends Label {
  readonly condemned: boolean;
  /** The start timestamp of the creating transaction, by which a retry recognizes its own label. */
  readonly birthTs: string;
}

export const labelRecords: Table<number, LabelRecord> = table({
  prefix: "Sa",
  key: u32,
  value: json<LabelRecord>(),
  name: "the label",
  // The label keeps its name and its artifacts, which retention or replication rules may protect by it.
  async repair({ transaction, nowMs }, id): Promise<LabelRecord | null> {
    const row = await findRow(transaction, labelNames, ({ value }) => value.id === id);
    if (row === null) return null;
    const { projectId, name } = row.id;
    const owner = await projectIds.get(transaction, projectId);
    const project = owner && { id: projectId, name: owner.name };
    const stamps = { createdMs: nowMs, updatedMs: nowMs, birthTs: String(transaction.startTs) };
    return { id, name, description: "", color: "", project, condemned: false, ...stamps };
  },
});

/** `projectId` is 0 for a global label. A condemned label has no row. */
export const labelNames = table({
  prefix: "SA",
  key: fields({ projectId: u32, name: text }),
  value: json<{ readonly id: number }>(),
  name: "the ID of the label",
  async repair({ transaction }, { projectId, name }) {
    const row = await findRow(
      transaction,
      labelRecords,
      ({ value }) =>
        !value.condemned && value.name === name && (value.project?.id ?? 0) === projectId,
    );
    return row && { id: row.id };
  },
});

type Assignment = Owners["manifest"] & { readonly labelId: number };

/** Per artifact, because deleting it removes all its labels in one transaction. */
export const artifactLabelsMax = 100;

export const manifestLabels: Table<Assignment, true> = table({
  prefix: "SG",
  key: fields({ repository, digest, labelId: u32 }),
  value: empty,
  name: "a label of",
  repair: "delete",
  deletedWith: {
    async manifest(transaction, of): Promise<void> {
      for (const labelId of await labelIdsOf(transaction, of))
        deleteAssignment(transaction, { ...of, labelId });
    },
  },
});

export const labelManifests = table({
  prefix: "SD",
  key: fields({ labelId: u32, repository, digest }),
  value: empty,
  name: "a label of",
  repair: "delete",
});

export async function labelIdsOf(reader: Reader, of: Owners["manifest"]): Promise<number[]> {
  const range = manifestLabels.range({ repository: of.repository, digest: of.digest });
  const ids = await manifestLabels.scanIds(reader, range, { limit: artifactLabelsMax });
  return ids.map(({ labelId }) => labelId);
}

const assignmentsTogether = 1_000;

/** Returns the label IDs of each manifest. This takes one read, unless many labels lie between them. */
export async function labelIdsOfMany(
  reader: Reader,
  manifests: readonly Owners["manifest"][],
): Promise<number[][]> {
  const keys = manifests
    .flatMap((of) => [0, 0xffff_ffff].map((labelId) => manifestLabels.key({ ...of, labelId })))
    .sort(Buffer.compare);
  const [start, last] = [keys[0], keys.at(-1)];
  if (start === undefined || last === undefined) return [];
  const range = { start, end: keyAfter(last) };
  const ids = await manifestLabels.scanIds(reader, range, { limit: assignmentsTogether });
  if (ids.length === assignmentsTogether) {
    return Promise.all(manifests.map((of) => labelIdsOf(reader, of)));
  }
  return manifests.map(({ repository, digest }) =>
    ids
      .filter((id) => id.digest === digest && id.repository === repository)
      .map((id) => id.labelId),
  );
}

export function deleteAssignment(transaction: Transaction, id: Assignment): void {
  for (const each of [manifestLabels, labelManifests]) each.delete(transaction, id);
}
