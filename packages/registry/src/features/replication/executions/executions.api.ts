// Harbor's routes for replication executions, their tasks and the tasks' logs.

import type { XStatic } from "typebox/schema";
import { failed } from "../../../management/failure.ts";
import { comparatorOf } from "../../../management/filter.ts";
import { pagedReply, pageOf, pageQuery } from "../../../management/paging.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../../management/route.ts";
import { reply } from "../../../management/route.ts";
import { requestActor } from "../../../management/system-job.ts";
import {
  type ApiStartReplication,
  arrayOf,
  replicationIdSchema as idSchema,
  replicationExecutionSchema,
  replicationExecutionStatuses,
  replicationTaskSchema,
  replicationTaskStatuses,
  replicationTriggerTypes,
  startReplicationSchema,
} from "../../../schema/index.ts";
import type { Replication } from "../replication.ts";
import { apiExecution, apiTask, replicationFailed } from "../replies.api.ts";
import type { ReplicationExecution, ReplicationTask } from "./execution.core.ts";

const base = "/api/v2.0/replication/executions";
const one = `${base}/:execution`;

const executionParams = {
  type: "object",
  required: ["execution"],
  properties: { execution: idSchema },
} as const;
type ExecutionParams = XStatic<typeof executionParams>;

const taskParams = {
  type: "object",
  required: ["execution", "task"],
  properties: { execution: idSchema, task: idSchema },
} as const;

/** As in Harbor, these lists have no `q`. An empty filter selects everything. */
const paging = { page: pageQuery.page, page_size: pageQuery.page_size, sort: pageQuery.sort };

const executionsQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...paging,
    policy_id: idSchema,
    status: { type: "string", enum: ["", ...replicationExecutionStatuses] },
    trigger: { type: "string", enum: ["", ...replicationTriggerTypes] },
  },
} as const;

const tasksQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...paging,
    status: { type: "string", enum: ["", ...replicationTaskStatuses] },
    resource_type: { type: "string", enum: ["", "image", "artifact"] },
  },
} as const;

export const executionRoutes: readonly Route<Replication>[] = [
  {
    operation: "listReplicationExecutions",
    method: "GET",
    path: base,
    access: { system: "replication:list" },
    schema: { query: executionsQuery, reply: arrayOf(replicationExecutionSchema) },
    handle: listExecutions,
  },
  {
    operation: "startReplication",
    method: "POST",
    path: base,
    access: { system: "replication:create" },
    schema: { body: startReplicationSchema },
    handle: start,
  },
  {
    operation: "getReplicationExecution",
    method: "GET",
    path: one,
    access: { system: "replication:read" },
    schema: { params: executionParams, reply: replicationExecutionSchema },
    handle: getExecution,
  },
  {
    operation: "stopReplication",
    method: "PUT",
    path: one,
    // Harbor has no separate permission to stop a replication.
    access: { system: "replication:create" },
    schema: { params: executionParams },
    handle: stop,
  },
  {
    operation: "listReplicationTasks",
    method: "GET",
    path: `${one}/tasks`,
    access: { system: "replication:list" },
    schema: { params: executionParams, query: tasksQuery, reply: arrayOf(replicationTaskSchema) },
    handle: listTasks,
  },
  {
    operation: "getReplicationLog",
    method: "GET",
    path: `${one}/tasks/:task/log`,
    access: { system: "replication:read" },
    schema: { params: taskParams },
    handle: getLog,
  },
];

type Run = ReplicationExecution | ReplicationTask;

const sortFields = {
  id: (run: Run) => run.id,
  status: (run: Run) => run.status,
  start_time: (run: Run) => run.startMs ?? 0,
  end_time: (run: Run) => run.endMs ?? 0,
};

async function listExecutions(
  _context: Context,
  { query, url }: ApiRequest<unknown, XStatic<typeof executionsQuery>>,
  replication: Replication,
): Promise<ApiReply> {
  const found = (await replication.listExecutions(query.policy_id ?? null))
    .filter(({ status }) => !query.status || status === query.status)
    .filter(({ trigger }) => !query.trigger || trigger === query.trigger)
    .sort(comparatorOf(query.sort, sortFields, "-id"));
  const body = pageOf(found, query).map(apiExecution);
  return pagedReply(url, query, { total: found.length, body });
}

async function start(
  context: Context,
  { body, identity }: ApiRequest<unknown, unknown, ApiStartReplication>,
  replication: Replication,
): Promise<ApiReply> {
  const started = await replication.start(body.policy_id, requestActor(context, identity));
  if (!started.ok) return replicationFailed(started.error);
  return { status: 201, headers: { Location: `${base}/${started.value.id}` }, body: null };
}

const executionUnknown = (id: number) =>
  failed("not-found", `replication execution ${id} not found`);

async function getExecution(
  _context: Context,
  { params }: ApiRequest<ExecutionParams>,
  replication: Replication,
): Promise<ApiReply> {
  const execution = await replication.findExecution(params.execution);
  if (execution === null) return executionUnknown(params.execution);
  return reply(200, apiExecution(execution));
}

async function stop(
  context: Context,
  { params, identity }: ApiRequest<ExecutionParams>,
  replication: Replication,
): Promise<ApiReply> {
  const stopped = await replication.stop(params.execution, requestActor(context, identity));
  return stopped.ok ? reply(200, null) : replicationFailed(stopped.error);
}

async function listTasks(
  _context: Context,
  { params, query, url }: ApiRequest<ExecutionParams, XStatic<typeof tasksQuery>>,
  replication: Replication,
): Promise<ApiReply> {
  const execution = await replication.findExecution(params.execution);
  if (execution === null) return executionUnknown(params.execution);
  const found = (await replication.listTasks(execution.id))
    .filter(({ status }) => !query.status || status === query.status)
    .filter(({ resourceType }) => !query.resource_type || resourceType === query.resource_type)
    .sort(comparatorOf(query.sort, sortFields, "id"));
  return pagedReply(url, query, { total: found.length, body: pageOf(found, query).map(apiTask) });
}

async function getLog(
  _context: Context,
  { params }: ApiRequest<XStatic<typeof taskParams>>,
  replication: Replication,
): Promise<ApiReply> {
  const log = await replication.readLog(params.execution, params.task);
  if (log !== null) return reply(200, log);
  return failed(
    "not-found",
    `replication execution ${params.execution} has no task ${params.task}`,
  );
}
