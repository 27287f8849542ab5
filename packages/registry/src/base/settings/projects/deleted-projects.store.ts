// The records of a project in the recycle bin.

import type { Reader } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { fields, text, u32 } from "../../meta/key-formats.ts";
import { readable } from "../../meta/record-bytes.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import { json, table } from "../../meta/table.ts";
import { rowsIn } from "../../meta/table-scans.ts";
import { emptyAllowlist } from "./allowlist.core.ts";
import type { Project } from "./projects.store.ts";
import { projectIds, strictestSettings } from "./tables.store.ts";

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

export const keptProjects = table<number, DeletedProject>({
  prefix: ["trash", 32],
  key: u32,
  value: json(),
  name: "the deleted project",
  // Without a record, all its entries would expire at once.
  async repair({ transaction, actor, nowMs }, id) {
    if (await projectIds.has(transaction, id)) return null;
    const project: Project = {
      id,
      name: `damaged-${id}` as ProjectName,
      public: false,
      owner: actor,
      ownerId: 0,
      metadata: strictestSettings,
      cveAllowlist: emptyAllowlist,
      createdMs: nowMs,
      updatedMs: nowMs,
    };
    // The immutability rules are lost, so they come back as a damaged record, which protects all tags.
    const values = [Buffer.from("lost").toString("base64")];
    return { project, actor, deletedMs: nowMs, hardBytes: 1, values };
  },
});

export async function findDeletedProject(
  reader: Reader,
  id: number,
): Promise<DeletedProject | null> {
  const found = isSequenceNumber(id) ? await keptProjects.get(reader, id) : null;
  return found?.isForgotten ? null : found;
}

/** Yields the highest ID first, and includes the forgotten projects. */
export async function* deletedProjects(reader: Reader): AsyncGenerator<DeletedProject> {
  for await (const { value } of rowsIn(reader, keptProjects.range(), true)) {
    const deleted = readable(value, keptProjects.decode);
    if (deleted !== null) yield deleted;
  }
}

export interface KeptSettingId {
  readonly projectId: number;
  readonly part: string;
  readonly id: number;
}

/** A member list, label or policy of a deleted project. The feature that `part` names defines the value. */
export interface KeptSetting<Part extends string = string, Value = unknown> {
  readonly part: Part;
  readonly value: Value;
}

/** A restore leaves out what is missing here. */
export const keptSettings = table<KeptSettingId, KeptSetting>({
  prefix: ["trash", 33],
  key: fields({ projectId: u32, part: text, id: u32 }),
  value: json(),
  name: ({ projectId, part }) => `a setting (${part}) of the deleted project ${projectId}`,
  repair: "delete",
});
