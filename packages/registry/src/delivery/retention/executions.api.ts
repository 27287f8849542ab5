// Harbor's routes for the executions of a retention policy, their tasks and the tasks' logs.

import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  type ListReply,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  read,
  reply,
  requestActor,
  route,
} from "../../access/index.ts";
import {
  type ApiRetentionDeletions,
  type ApiRetentionExecution,
  type ApiRetentionTask,
  arrayOf,
  type Execution,
  isoTime,
  isSequenceNumber,
  jobExecutions,
  listExecutions,
  parseTaskLog,
  pathParams,
  retentionDeletionsSchema,
  retentionExecutionSchema,
  retentionTaskSchema,
  startRetentionSchema,
  stopExecution,
  stopRetentionSchema,
} from "../../base/index.ts";
import { pathOf } from "../../content/index.ts";
import {
  type PolicyParams,
  policyParams,
  policyPath,
  retentionFailed,
  withPolicy,
} from "./policies.api.ts";
import { startRun } from "./policies.ts";
import type { Policy } from "./policy.core.ts";
import {
  type Counts,
  noCounts,
  pageTasks,
  readTaskLog,
  retentionJob,
  scanTasks,
  type Task,
  vendorOf,
} from "./records.store.ts";
import { omittedOthers } from "./task-log.core.ts";

const all = `${policyPath}/executions`;
const one = `${all}/:execution`;

const params = pathParams({ ...policyParams.properties, execution: { type: "integer" } });
type Params = XStatic<typeof params>;

const taskParams = pathParams({ ...params.properties, task: { type: "integer" } });

const query = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size },
} as const;

export const executionRoutes = [
  route({
    operation: "triggerRetentionExecution",
    method: "POST",
    path: all,
    audit: "job",
    record: { operation: "getRetention" },
    schema: { params: policyParams, body: startRetentionSchema },
    ...withPolicy("update", start),
  }),
  route({
    operation: "listRetentionExecutions",
    method: "GET",
    path: all,
    schema: { params: policyParams, query, reply: arrayOf(retentionExecutionSchema) },
    ...withPolicy("list", list),
  }),
  route({
    operation: "operateRetentionExecution",
    method: "PATCH",
    path: one,
    audit: "job",
    schema: { params, body: stopRetentionSchema },
    ...withPolicy("update", withExecution(stop)),
  }),
  route({
    operation: "listRetentionTasks",
    method: "GET",
    path: `${one}/tasks`,
    schema: { params, query, reply: arrayOf(retentionTaskSchema) },
    ...withPolicy("list", withExecution(tasks)),
  }),
  route({
    operation: "sampanListRetentionDeletions",
    method: "GET",
    path: `${one}/deletions`,
    schema: { params, query, reply: arrayOf(retentionDeletionsSchema) },
    ...withPolicy("read", withExecution(deletions)),
  }),
  route({
    operation: "getRetentionTaskLog",
    method: "GET",
    path: `${one}/tasks/:task`,
    schema: { params: taskParams },
    ...withPolicy("read", withExecution(log)),
  }),
];

/** The job queue is shared, so an id may belong to another policy or to another type of job. */
function withExecution<Request extends ApiRequest<Params>, Body>(
  handle: (context: Context, request: Request, execution: Execution) => Promise<ApiReply<Body>>,
) {
  return async (context: Context, request: Request, policy: Policy): Promise<ApiReply<Body>> => {
    const id = request.params.execution;
    const found = isSequenceNumber(id)
      ? await read(context, (at) => jobExecutions.get(at, id))
      : null;
    if (found?.vendor.type !== retentionJob || found.vendor.id !== policy.id) {
      return failed("not-found", `retention policy ${policy.id} has no execution ${id}`);
    }
    return handle(context, request, found);
  };
}

async function start(
  context: Context,
  request: ApiRequest<PolicyParams, unknown, XStatic<typeof startRetentionSchema>>,
  { id }: Policy,
): Promise<ApiReply> {
  // A misspelled `dry_run` must not start a real run.
  const unknown = Object.keys(request.body).find((name) => name !== "dry_run");
  if (unknown !== undefined) {
    return failed("bad-request", `unknown field ${JSON.stringify(unknown)}; did you mean dry_run?`);
  }
  const run = { id, isDryRun: request.body.dry_run === true };
  const started = await startRun(context.store, run, requestActor(context, request.identity));
  if (!started.ok) return retentionFailed(started.error);
  context.jobs.wake();
  const Location = `${all.replace(":policy", String(id))}/${started.value}`;
  return { status: 201, headers: { Location }, body: null };
}

async function list(
  context: Context,
  request: ApiRequest<PolicyParams, PageQuery>,
  of: Policy,
): Promise<ListReply<ApiRetentionExecution>> {
  const found = await read(context, (reader) => listExecutions(reader, vendorOf(of.id)));
  const body = pageOf(found, request.query).map(apiExecution);
  return pagedReply(request.url, request.query, { total: found.length, body });
}

async function stop(
  context: Context,
  request: ApiRequest<Params, unknown, XStatic<typeof stopRetentionSchema>>,
  { id }: Execution,
): Promise<ApiReply> {
  if (request.body.action !== "stop") return failed("bad-request", "action must be stop");
  const stopped = await stopExecution(context.store, id, requestActor(context, request.identity));
  if (!stopped.ok && stopped.error.code !== "execution-unknown") return commitFailed(stopped.error);
  return reply(200, null);
}

async function tasks(
  context: Context,
  request: ApiRequest<Params, PageQuery>,
  of: Execution,
): Promise<ListReply<ApiRetentionTask>> {
  const { page, page_size: limit } = request.query;
  const range = { skip: (page - 1) * limit, limit };
  const found = await read(context, (reader) => pageTasks(reader, request.params, range));
  const body = found.tasks.map((task) => apiTask(task, of));
  return pagedReply(request.url, request.query, { total: found.total, body });
}

/** Pages through the repositories that lose something. */
function deletions(
  context: Context,
  { params, query, url }: ApiRequest<Params, PageQuery>,
): Promise<ListReply<ApiRetentionDeletions>> {
  return read(context, async (reader) => {
    const found: Task[] = [];
    for await (const task of scanTasks(reader, params))
      if (task.deletedArtifacts + task.deletedTags > 0) found.push(task);
    const body = await Promise.all(
      pageOf(found, query).map(async (task): Promise<ApiRetentionDeletions> => {
        const { rows, messages } = parseTaskLog((await readTaskLog(reader, params, task.id)) ?? "");
        const deleted = rows.filter(({ verdict }) => verdict === "DEL");
        return {
          task_id: task.id,
          repository: pathOf(task.repository),
          items: deleted.map(({ digest, tags }) => ({ digest, tags })),
          complete: task.endMs !== null && deleted.length > 0 && !messages.includes(omittedOthers),
        };
      }),
    );
    return pagedReply(url, query, { total: found.length, body });
  });
}

async function log(context: Context, { params }: ApiRequest<XStatic<typeof taskParams>>) {
  const text = await read(context, (reader) => readTaskLog(reader, params, params.task));
  if (text !== null) return reply(200, text);
  return failed("not-found", `retention execution ${params.execution} has no task ${params.task}`);
}

function apiResult(counts: Counts, { startMs, endMs }: Task | Execution) {
  return {
    start_time: isoTime(startMs),
    ...(endMs === null ? {} : { end_time: isoTime(endMs) }),
    total: counts.total,
    retained: counts.retained,
    deleted_artifacts: counts.deletedArtifacts,
    deleted_tags: counts.deletedTags,
    freed_bytes: counts.freedBytes + (counts.trashBytes ?? 0),
    ...(counts.spared ? { spared: counts.spared } : {}),
    ...(counts.running ? { running: counts.running } : {}),
    ...(counts.emptied ? { emptied: counts.emptied } : {}),
    ...(counts.trashBytes ? { trash_bytes: counts.trashBytes } : {}),
  };
}

function apiExecution(execution: Execution): ApiRetentionExecution {
  const { id, vendor, status, message, trigger, attributes } = execution;
  const emptied = (attributes["emptied"] as string[] | undefined) ?? [];
  return {
    id,
    policy_id: vendor.id,
    status,
    ...(message === "" ? {} : { status_message: message }),
    trigger,
    dry_run: attributes["isDryRun"] === true,
    ...apiResult((attributes["counts"] as Counts | undefined) ?? noCounts, execution),
    ...(emptied.length > 0 && { emptied_repositories: emptied }),
  };
}

function apiTask(task: Task, execution: Execution): ApiRetentionTask {
  // The process of a task may have died, and its execution then ended without it.
  const isAbandoned = task.status === "Running" && execution.endMs !== null;
  const status = isAbandoned ? "Stopped" : task.status;
  return {
    id: task.id,
    execution_id: execution.id,
    repository: pathOf(task.repository),
    job_id: String(execution.firstTask),
    status,
    // Harbor gives all final statuses the same code.
    status_code: status === "Running" ? 2 : 3,
    ...apiResult(task, task),
  };
}
