// The repairs that cannot be declared in their table, because they read tables which import that one.

import type { ProjectName } from "../../core/project-name.ts";
import { nextNumber } from "../../meta/settings.ts";
import type { Repair } from "../../meta/table.ts";
import type { AnyTable } from "../../meta/table-list.ts";
import { findRow } from "../../meta/table-scans.ts";
import { journalNotes } from "../journal/notes.store.ts";
import { forgetNote } from "../journal/tables.store.ts";
import { emptyAllowlist } from "../projects/allowlist.core.ts";
import { changedMetadata, putIsPublic } from "../projects/projects.store.ts";
import {
  type ProjectRecord,
  projectIds,
  projectRecords,
  strictestSettings,
} from "../projects/tables.store.ts";
import { upstreamLinks } from "../proxy-cache/upstream-links.store.ts";
import { retentionPolicies } from "../retention/records.store.ts";
import { mirrors } from "../routing/names.store.ts";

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
