// Whether a project takes new content. Every transaction that adds some reads these keys with its others.

import type { Key } from "@sampan/kv/txn";
import { type ProjectName, projectRecords, type Values } from "../base/index.ts";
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
