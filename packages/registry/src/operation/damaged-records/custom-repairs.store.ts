// The repairs that cannot be declared in their table, because they read tables which import that one.

import type { ProjectName } from "../../base/core/project-name.ts";
import { nextNumber } from "../../base/meta/settings.ts";
import type { Repair } from "../../base/meta/table.ts";
import type { AnyTable } from "../../base/meta/table-list.ts";
import { findRow } from "../../base/meta/table-scans.ts";
import { emptyAllowlist } from "../../base/settings/projects/allowlist.core.ts";
import { mirrors } from "../../base/settings/projects/names.store.ts";
import { changedMetadata, putIsPublic } from "../../base/settings/projects/projects.store.ts";
import {
  type ProjectRecord,
  projectIds,
  projectRecords,
  strictestSettings,
} from "../../base/settings/projects/tables.store.ts";
import { journalNotes } from "../../content/journal/notes.store.ts";
import { retentionPolicies } from "../../delivery/retention/records.store.ts";
import { forgetNote } from "../../recovery/journal/tables.store.ts";
import { upstreamLinks } from "../../remote/proxy-cache/upstream-links.store.ts";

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
