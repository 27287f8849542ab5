// Whether a project takes new content. Every transaction that adds some reads these keys with its others.

import type { Key } from "@sampan/kv/txn";
import type { ProjectName } from "../base/core/project-name.ts";
import type { Values } from "../base/meta/groups.ts";
import { projectRecords } from "../base/settings/projects/tables.store.ts";
import { projectDeletions } from "./gc/tables.ts";

/** The project does not exist, or soon will not. */
export interface ProjectUnknown {
  readonly code: "project-unknown";
  readonly isBeingDeleted?: boolean;
}

export function admissionKeys(project: ProjectName): Key[] {
  return [projectRecords.key(project), projectDeletions.key(project)];
}

/** Takes the values of `admissionKeys`. Returns null if the project takes content. */
export function refusalIn([project = null, deletion = null]: Values): ProjectUnknown | null {
  if (project === null) return { code: "project-unknown" };
  return deletion === null ? null : { code: "project-unknown", isBeingDeleted: true };
}
