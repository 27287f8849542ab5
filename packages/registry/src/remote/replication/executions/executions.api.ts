// Harbor's routes for replication executions, their tasks and the tasks' logs.

import {
  comparatorOf,
  failed,
  pagedReply,
  pageOf,
  pageQuery,
  reply,
  requestActor,
  route,
  windowOf,
} from "../../../access/index.ts";
import {
  arrayOf,
  replicationIdSchema as idSchema,
  replicationExecutionSchema,
  replicationExecutionStatuses,
  replicationTaskSchema,
  replicationTaskStatuses,
  replicationTriggerTypes,
  startReplicationSchema,
} from "../../../base/index.ts";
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

export const executionRoutes = [
  route({
    operation: "listReplicationExecutions",
    method: "GET",
    path: base,
    access: { system: "replication:list" },
    schema: { query: executionsQuery, reply: arrayOf(replicationExecutionSchema) },
    async handle(_context, { query, url }, replication: Replication) {
      const isNewestFirst = !query.sort || query.sort === "-id";
      if (query.policy_id !== undefined && isNewestFirst && !query.status && !query.trigger) {
        const { items, total } = await replication.pageExecutions(query.policy_id, windowOf(query));
        return pagedReply(url, query, { total, body: items.map(apiExecution) });
      }
      const found = (await replication.listExecutions(query.policy_id ?? null))
        .filter(({ status }) => !query.status || status === query.status)
        .filter(({ trigger }) => !query.trigger || trigger === query.trigger)
        .sort(comparatorOf(query.sort, sortFields, "-id"));
      const body = pageOf(found, query).map(apiExecution);
      return pagedReply(url, query, { total: found.length, body });
    },
  }),
  route({
    operation: "startReplication",
    method: "POST",
    path: base,
    access: { system: "replication:create" },
    audit: "replication",
    record: {
      operation: "getReplicationPolicy",
      paramsOf: ({ body }) => ({ policy: (body as { policy_id: number }).policy_id }),
    },
    schema: { body: startReplicationSchema },
    async handle(context, { body, identity, headers }, replication: Replication) {
      const isConfirmed = (headers["if-match"]?.trim() ?? "*") !== "*";
      const by = requestActor(context, identity);
      const started = await replication.start(body.policy_id, by, { isConfirmed });
      if (!started.ok) return replicationFailed(started.error);
      return { status: 201, headers: { Location: `${base}/${started.value.id}` }, body: null };
    },
  }),
  route({
    operation: "getReplicationExecution",
    method: "GET",
    path: one,
    access: { system: "replication:read" },
    schema: { params: executionParams, reply: replicationExecutionSchema },
    async handle(_context, { params }, replication: Replication) {
      const execution = await replication.findExecution(params.execution);
      if (execution === null) return executionUnknown(params.execution);
      return reply(200, apiExecution(execution));
    },
  }),
  route({
    operation: "stopReplication",
    method: "PUT",
    path: one,
    // Harbor has no separate permission to stop a replication.
    access: { system: "replication:create" },
    audit: "replication",
    schema: { params: executionParams },
    async handle(context, { params, identity }, replication: Replication) {
      const stopped = await replication.stop(params.execution, requestActor(context, identity));
      return stopped.ok ? reply(200, null) : replicationFailed(stopped.error);
    },
  }),
  route({
    operation: "listReplicationTasks",
    method: "GET",
    path: `${one}/tasks`,
    access: { system: "replication:list" },
    schema: { params: executionParams, query: tasksQuery, reply: arrayOf(replicationTaskSchema) },
    async handle(_context, { params, query, url }, replication: Replication) {
      const execution = await replication.findExecution(params.execution);
      if (execution === null) return executionUnknown(params.execution);
      const found = (await replication.listTasks(execution.id))
        .filter(({ status }) => !query.status || status === query.status)
        .filter(({ resourceType }) => !query.resource_type || resourceType === query.resource_type)
        .sort(comparatorOf(query.sort, sortFields, "id"));
      return pagedReply(url, query, {
        total: found.length,
        body: pageOf(found, query).map(apiTask),
      });
    },
  }),
  route({
    operation: "getReplicationLog",
    method: "GET",
    path: `${one}/tasks/:task/log`,
    access: { system: "replication:read" },
    schema: { params: taskParams },
    async handle(_context, { params }, replication: Replication) {
      const log = await replication.readLog(params.execution, params.task);
      if (log !== null) return reply(200, log);
      return failed(
        "not-found",
        `replication execution ${params.execution} has no task ${params.task}`,
      );
    },
  }),
];

type Run = ReplicationExecution | ReplicationTask;

const sortFields = {
  id: (run: Run) => run.id,
  status: (run: Run) => run.status,
  start_time: (run: Run) => run.startMs ?? 0,
  end_time: (run: Run) => run.endMs ?? 0,
};

const executionUnknown = (id: number) =>
  failed("not-found", `replication execution ${id} not found`);
