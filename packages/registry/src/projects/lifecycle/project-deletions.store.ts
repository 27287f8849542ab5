// The record of a project that is being deleted. While it exists, the project takes no new content
// (content/project-admission.ts), and every registry works on the deletion (project-deletions.job.ts).

import { err, ok, type Result } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  findProject,
  type Project,
  type ProjectName,
  readConfiguration,
  runTransaction,
} from "../../base/index.ts";
import { type PendingProjectDeletion, projectDeletions } from "../../content/index.ts";

export type StepBody<Value> = (
  transaction: Transaction,
  pending: PendingProjectDeletion,
  project: Project,
) => Promise<Value>;

/** `ended` means that another process has finished or cancelled the deletion. */
export type StepFailure =
  { readonly code: "ended" } | { readonly code: "read-only" } | CommitFailure;

/**
 * Runs one transaction of the project's deletion, and only while that is pending. A slow process
 * therefore never touches a project that has the name afterwards.
 */
export async function runDeletionStep<Value>(
  store: Store,
  name: ProjectName,
  body: StepBody<Value>,
): Promise<Result<Value, StepFailure>> {
  const step = await runTransaction<{ value: Value } | null, StepFailure>(
    store,
    async (transaction) => {
      await transaction.lock([projectDeletions.key(name)], { hot: true });
      if (!(await projectDeletions.has(transaction, name))) return err({ code: "ended" });
      if ((await readConfiguration(transaction)).read_only) return err({ code: "read-only" });
      const pending = await projectDeletions.get(transaction, name);
      const project = await findProject(transaction, name);
      if (project !== null && pending?.id === project.id)
        return ok({ value: await body(transaction, pending, project) });
      // The record is unreadable, or an older release, which ignores it, has deleted the project.
      projectDeletions.delete(transaction, name);
      return ok(null);
    },
  );
  if (!step.ok) return step;
  return step.value === null ? err({ code: "ended" }) : ok(step.value.value);
}
