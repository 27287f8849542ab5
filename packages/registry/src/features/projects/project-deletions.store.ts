// The record of a project that is being deleted. While it exists, the project takes no new content
// (content/project-admission.ts), and every registry works on the deletion (project-deletions.job.ts).

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { projectDeletionKey, projectDeletionsRange } from "../../content/gc/gc-keys.ts";
import type { ProjectName } from "../../core/project-name.ts";
import { readFeatureKey } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, unlessUnreadable } from "../../meta/record-bytes.ts";
import { readConfiguration } from "../configuration/configuration.store.ts";
import { findProject, type Project } from "./projects.store.ts";

const recordVersion = 1;

export interface PendingProjectDeletion {
  readonly id: number;
  readonly actor: string;
  /** Wall clock. All repositories are deleted with this time, so a restore takes them as one deletion. */
  readonly nowMs: number;
  readonly isPermanent: boolean;
  readonly isRecursive: boolean;
  /** No tag was immutable after the last push, so nothing can refuse the deletion any more. */
  readonly isChecked?: boolean;
}

export function putProjectDeletion(
  transaction: Transaction,
  name: ProjectName,
  pending: PendingProjectDeletion,
): void {
  transaction.put(projectDeletionKey(name), encodeJson(recordVersion, pending));
}

/** Returns null for an unreadable record, because what it asked for is unknown. */
export async function findProjectDeletion(
  reader: Reader,
  name: ProjectName,
): Promise<PendingProjectDeletion | null> {
  const value = await reader.get(projectDeletionKey(name));
  return value && unlessUnreadable(() => decodeJson<PendingProjectDeletion>(value, recordVersion));
}

export async function listProjectDeletions(reader: Reader, limit: number): Promise<ProjectName[]> {
  const entries = await reader.scan(projectDeletionsRange(), { limit, keysOnly: true });
  return entries.map(({ key }) => readFeatureKey(key).text() as ProjectName);
}

export type StepBody<Value> = (
  transaction: Transaction,
  pending: PendingProjectDeletion,
  project: Project,
) => Promise<Value>;

/** `ended` means that another process has finished or cancelled the deletion. */
export type StepFailure =
  | { readonly code: "ended" }
  | { readonly code: "read-only" }
  | CommitFailure;

/**
 * Runs one transaction of the project's deletion, and only while that is pending. A slow process
 * therefore never touches a project that has the name afterwards.
 */
export async function runDeletionStep<Value>(
  store: Store,
  name: ProjectName,
  body: StepBody<Value>,
): Promise<Result<Value, StepFailure>> {
  const key = projectDeletionKey(name);
  const step = await runTransaction<{ value: Value } | null, StepFailure>(
    store,
    async (transaction) => {
      await transaction.lock([key], { hot: true });
      if ((await transaction.get(key)) === null) return err({ code: "ended" });
      if ((await readConfiguration(transaction)).read_only) return err({ code: "read-only" });
      const pending = await findProjectDeletion(transaction, name);
      const project = await findProject(transaction, name);
      if (project !== null && pending?.id === project.id)
        return ok({ value: await body(transaction, pending, project) });
      // The record is unreadable, or an older release, which ignores it, has deleted the project.
      transaction.delete(key);
      return ok(null);
    },
  );
  if (!step.ok) return step;
  return step.value === null ? err({ code: "ended" }) : ok(step.value.value);
}
