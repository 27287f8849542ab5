// Restore jobs in the shared queue. The vendor's ID is that of the project, or 0 for all projects.

import type {
  ApiRestoreCounts,
  ApiRestoreJob,
  ApiRestoreRequest,
  ExecutionRequest,
} from "../../../base/index.ts";
import type { Selection } from "./steps.store.ts";

export const restoreJob = "RESTORE";

export const noCounts: ApiRestoreCounts = {
  artifacts: 0,
  tags: 0,
  deleted_artifacts: 0,
  deleted_tags: 0,
  conflicts: 0,
  failed: 0,
};

export type RestoreParameters = { readonly selection: Selection; readonly actor: string };
export type RestoreProgress = Pick<ApiRestoreJob, "counts" | "problems" | "warnings">;
export type RestoreAttributes = RestoreProgress & Pick<ApiRestoreJob, "request" | "operator">;

export function executionFor(
  request: ApiRestoreRequest,
  parameters: RestoreParameters,
): ExecutionRequest {
  const { selection, actor: operator } = parameters;
  const attributes: RestoreAttributes = {
    request,
    operator,
    counts: noCounts,
    problems: [],
    warnings: [],
  };
  const vendor = { type: restoreJob, id: selection.projectId ?? 0 };
  const tasks = [{ kind: restoreJob, parameters }];
  return { vendor, trigger: "MANUAL", attributes, tasks, nowMs: selection.askedMs };
}
