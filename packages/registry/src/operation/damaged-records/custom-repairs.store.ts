// The repairs that cannot be declared in their table, because they read tables which import that one.

import {
  type AnyTable,
  changedMetadata,
  emptyAllowlist,
  findRow,
  mirrors,
  nextNumber,
  type ProjectName,
  type ProjectRecord,
  projectIds,
  projectRecords,
  putIsPublic,
  type Repair,
  strictestSettings,
} from "../../base/index.ts";
import { journalNotes } from "../../content/index.ts";
import { retentionPolicies } from "../../delivery/index.ts";
import { forgetNote } from "../../recovery/index.ts";
import { upstreamLinks } from "../../remote/index.ts";

/** Returns undefined if the table has none. */
export function customRepairOf(table: AnyTable) {
  if (table === journalNotes) return forgetNote;
  if (table !== projectRecords) return undefined;
  return (repair: Repair, id: unknown) => closedProject(repair, id as ProjectName);
}

/** The project becomes private, with the strictest policies. */
async function closedProject(
  { transaction, actor, nowMs }: Repair,
  name: ProjectName,
): Promise<ProjectRecord> {
  const known = await findRow(transaction, projectIds, ({ value }) => value.name === name);
  // The project must stay even without its ID, or any user could take its name and its images.
  const id = known?.id ?? (await nextNumber(transaction, "project-id"));
  projectIds.put(transaction, id, { name });
  const [retention, link, mirror] = await Promise.all([
    findRow(transaction, retentionPolicies, ({ value }) => value.projectId === id),
    findRow(transaction, upstreamLinks, (row) => row.id.project === name),
    findRow(transaction, mirrors, ({ value }) => value === name),
  ]);
  const settings = { ...strictestSettings, retention_id: retention && String(retention.id) };
  const project: ProjectRecord = {
    id,
    name,
    public: false,
    owner: actor,
    ownerId: 0,
    metadata: changedMetadata({}, settings),
    cveAllowlist: emptyAllowlist,
    ...(link && { registryId: link.id.registryId }),
    ...(mirror && { mirrorHost: mirror.id }),
    createdMs: nowMs,
    updatedMs: nowMs,
    birthTs: String(transaction.startTs),
  };
  putIsPublic(transaction, project);
  return project;
}
