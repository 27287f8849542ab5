// Checks and authorizes the request for a restore plan or job.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  authorize,
  type Context,
  commitFailed,
  failed,
  type Identity,
  read,
} from "../../../access/index.ts";
import {
  type ApiRestoreRequest,
  type Cause,
  isoTime,
  jobExecutions,
  restoreRequestSchema,
} from "../../../base/index.ts";
import { completeSinceMs, finishProjectDeletions, pathOf } from "../../../content/index.ts";
import { findPolicy, retentionJob } from "../../../delivery/index.ts";
import { findExecution as findReplication } from "../../../remote/index.ts";
import { mayDeleteIn, repositoryNamed } from "../restore/restore.api.ts";
import type { Selection } from "./steps.store.ts";

/** Only administrators have this system permission. */
export const access = { ofSystem: "configuration:update", ofProject: "repository:push" } as const;

/** `project` is a name or an ID, or null for all projects. */
export function authorizeRestore(
  context: Context,
  identity: Identity,
  project: string | number | null,
  request: ApiRestoreRequest = {},
) {
  const needed = project === null ? { system: access.ofSystem } : { project: access.ofProject };
  const repository = soleRepositoryOf(request);
  return authorize(context, needed, { identity, project: project ?? "", isName: true, repository });
}

/** An execution concerns the whole project, even if only one of its repositories is restored. */
function soleRepositoryOf(request: ApiRestoreRequest): string | undefined {
  const execution = request.retention_execution ?? request.replication_execution;
  return execution === undefined ? request.repository : undefined;
}

export type RestoreRequest = ApiRequest<unknown, unknown, ApiRestoreRequest>;

export async function selectionOf(
  context: Context,
  { body, identity }: RestoreRequest,
): Promise<Result<Selection, ApiReply>> {
  const problem = problemOf(body);
  if (problem !== null) return err(failed("bad-request", problem));
  const found = await read(context, (reader) => findRun(reader, body));
  const asked = body.project ?? body.repository?.split("/")[0] ?? found?.projectId ?? null;
  const allowed = await authorizeRestore(context, identity, asked, body);
  if (!allowed.ok) return allowed;
  const project = allowed.value;
  // The response must not reveal an execution that has nothing to do with the project.
  const isVisible = found !== null && (project === null || found.projectId === project.id);
  const repository = repositoryNamed(body.repository, project);
  if (!repository.ok) return repository;
  if (project?.registryId !== undefined) {
    return err(failed("method-not-allowed", "cannot restore into a proxy cache project"));
  }
  if (project?.virtualOf !== undefined) {
    return err(
      failed("method-not-allowed", "cannot restore into a virtual project; use one of its members"),
    );
  }
  const atMs = body.at === undefined ? undefined : Date.parse(body.at);
  if (project !== null && atMs !== undefined) {
    for (const permission of ["artifact:delete", "tag:delete"] as const) {
      const may = await authorize(
        context,
        { project: permission },
        { identity, project: project.name, isName: true, repository: body.repository },
      );
      if (!may.ok) return may;
    }
    const horizonMs = await read(context, (reader) => completeSinceMs(reader, project.id));
    const sinceMs = Math.max(horizonMs, project.createdMs);
    if (!(atMs >= sinceMs && atMs <= context.env.clock.now())) {
      const message =
        `cannot restore to ${body.at}: ` +
        `the tag history reaches from ${isoTime(sinceMs)} until now`;
      return err(failed("bad-request", message));
    }
  }
  // A repository that is being deleted has not written all its entries yet.
  const emptied =
    project === null ? null : await finishProjectDeletions(context.store, project.name);
  if (emptied?.ok === false) return err(commitFailed(emptied.error));
  const nowMs = context.env.clock.now();
  const selection: Selection = {
    projectId: project?.id ?? null,
    path: repository.value === null ? undefined : pathOf(repository.value),
    atMs,
    overwrite: body.overwrite === true,
    mayDelete: project === null || (await mayDeleteIn(context, identity, project, body.repository)),
    askedMs: Math.min(Date.parse(body.planned_at ?? "") || nowMs, nowMs),
  };
  const executionId = body.retention_execution ?? body.replication_execution;
  if (executionId === undefined) return ok(selection);
  const type = body.retention_execution === undefined ? "replication" : "retention";
  const { hasChanges } = await import("./deletions.store.ts");
  const isKnown = (execution: Cause) =>
    read(context, (reader) => hasChanges(reader, selection, execution));
  const local: Cause = { type, executionId };
  const remote: Cause = { ...local, isRemote: true };
  const isLocal = body.remote !== true && (await isKnown(local));
  // The ID may be one of a registry that replicates to this one.
  if (!isLocal && body.remote !== false && (await isKnown(remote)))
    return ok({ ...selection, execution: remote });
  const name = `${type} execution ${executionId}`;
  if (!isLocal && !isVisible) return err(failed("not-found", `found no changes by ${name}`));
  if (found?.isRunning) return err(failed("conflict", `${name} is still running; stop it first`));
  return ok({ ...selection, execution: local });
}

function problemOf(body: ApiRestoreRequest): string | null {
  // A misspelled field must not select something else.
  const unknown = Object.keys(body).find(
    (name) => !Object.hasOwn(restoreRequestSchema.properties, name),
  );
  if (unknown !== undefined) return `unknown field ${JSON.stringify(unknown.slice(0, 100))}`;
  const { retention_execution: retention, replication_execution: replication, at } = body;
  if ([retention, replication, at].filter((each) => each !== undefined).length > 1) {
    return "give only one of retention_execution, replication_execution and at";
  }
  if (body.remote === true && replication === undefined)
    return "remote needs replication_execution";
  const isScoped = (retention ?? replication ?? body.project ?? body.repository) !== undefined;
  return isScoped ? null : "give a project, a repository or an execution";
}

/** Returns null if this registry has no such execution. Its entries may outlive its record. */
async function findRun(reader: Reader, body: ApiRestoreRequest) {
  if (body.replication_execution !== undefined && body.remote !== true) {
    const found = await findReplication(reader, body.replication_execution);
    return found && { projectId: undefined, isRunning: found.endMs === null };
  }
  const found =
    body.retention_execution === undefined
      ? null
      : await jobExecutions.get(reader, body.retention_execution);
  if (found?.vendor.type !== retentionJob) return null;
  const policy = await findPolicy(reader, found.vendor.id);
  return { projectId: policy?.projectId, isRunning: found.endMs === null };
}
