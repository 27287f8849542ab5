// Harbor's routes for the executions of a preheat policy, their tasks and the tasks' logs.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  read,
  reply,
  requestActor,
  route,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiPreheatExecution,
  type ApiPreheatTask,
  arrayOf,
  type Execution,
  isoTime,
  isSequenceNumber,
  jobExecutions,
  listExecutions,
  listTasks,
  preheatExecutionSchema,
  preheatTaskSchema,
  readLog,
  stopExecution,
  stopPreheatSchema,
  type Task,
} from "../../base/index.ts";
import { policyIn, policyParams, policyPath } from "./policies.api.ts";
import { preheatJob, vendorOf } from "./records.store.ts";
import { listQuery, listReply } from "./replies.api.ts";
import type { TaskParameters } from "./task.job.ts";

const one = `${policyPath}/executions/:execution`;

const params = {
  type: "object",
  required: ["project", "policy", "execution"],
  properties: { ...policyParams.properties, execution: { type: "integer" } },
} as const;
const taskParams = {
  type: "object",
  required: ["project", "policy", "execution", "task"],
  properties: { ...params.properties, task: { type: "integer" } },
} as const;
type Params = XStatic<typeof params>;

export const executionRoutes = [
  route({
    operation: "ListExecutions",
    method: "GET",
    path: `${policyPath}/executions`,
    access: { project: "preheat-policy:list" },
    schema: { params: policyParams, query: listQuery, reply: arrayOf(preheatExecutionSchema) },
    async handle(context, request) {
      const policy = await policyIn(context, request);
      if (!policy.ok) return policy.error;
      const found = await read(context, (reader) => listExecutions(reader, vendorOf(policy.value)));
      return listReply(request, found.map(apiExecution), [...runFields, "trigger", "vendor_type"]);
    },
  }),
  route({
    operation: "GetExecution",
    method: "GET",
    path: one,
    access: { project: "preheat-policy:read" },
    schema: { params, reply: preheatExecutionSchema },
    async handle(context, request) {
      const found = await executionIn(context, request);
      return found.ok ? reply(200, apiExecution(found.value)) : found.error;
    },
  }),
  route({
    operation: "StopExecution",
    method: "PATCH",
    path: one,
    access: { project: "preheat-policy:update" },
    audit: { resource: "preheat-policy", state: viaRoute("GetPolicy") },
    record: null,
    schema: { params, body: stopPreheatSchema },
    async handle(context, request) {
      const found = await executionIn(context, request);
      if (!found.ok) return found.error;
      if (request.body.status !== "Stopped") return failed("bad-request", "status must be Stopped");
      const by = requestActor(context, request.identity);
      const stopped = await stopExecution(context.store, found.value.id, by);
      if (stopped.ok || stopped.error.code === "execution-unknown") return reply(200, null);
      return commitFailed(stopped.error);
    },
  }),
  route({
    operation: "ListTasks",
    method: "GET",
    path: `${one}/tasks`,
    access: { project: "preheat-policy:list" },
    schema: { params, query: listQuery, reply: arrayOf(preheatTaskSchema) },
    async handle(context, request) {
      const found = await executionIn(context, request);
      if (!found.ok) return found.error;
      const all = await read(context, (reader) => listTasks(reader, found.value));
      return listReply(request, all.map(apiTask), [...runFields, "execution_id"]);
    },
  }),
  route({
    operation: "GetPreheatLog",
    method: "GET",
    path: `${one}/tasks/:task/logs`,
    access: { project: "preheat-policy:read" },
    schema: { params: taskParams },
    async handle(context, request) {
      const found = await executionIn(context, request);
      if (!found.ok) return found.error;
      const { id, firstTask, taskCount } = found.value;
      const { task } = request.params;
      if (task < firstTask || task >= firstTask + taskCount) {
        return failed("not-found", `preheat execution ${id} has no task ${task}`);
      }
      return reply(200, await read(context, (reader) => readLog(reader, task)));
    },
  }),
];

const triggers = { MANUAL: "manual", SCHEDULE: "scheduled", EVENT: "event_based" } as const;

function timesOf({ startMs, endMs }: Execution | Task) {
  return {
    ...(startMs === null ? {} : { start_time: isoTime(startMs) }),
    ...(endMs === null ? {} : { end_time: isoTime(endMs) }),
  };
}

function apiExecution(execution: Execution): ApiPreheatExecution {
  const { id, status, vendor, counts, message, attributes } = execution;
  return {
    ...timesOf(execution),
    id,
    vendor_type: vendor.type,
    vendor_id: vendor.id,
    status,
    status_message: [message, attributes["note"]].filter(Boolean).join("; "),
    trigger: triggers[execution.trigger],
    metrics: {
      task_count: execution.taskCount,
      success_task_count: counts.Success,
      error_task_count: counts.Error,
      pending_task_count: counts.Pending,
      running_task_count: counts.Running,
      stopped_task_count: counts.Stopped,
    },
    start_time: isoTime(execution.startMs),
  };
}

function apiTask(task: Task): ApiPreheatTask {
  const { repository, tag, digest } = (task.parameters as TaskParameters).image;
  return {
    ...timesOf(task),
    id: task.id,
    execution_id: task.execution,
    status: task.status,
    status_message: task.message,
    run_count: task.runs,
    extra_attrs: { artifact: `${repository}:${tag}`, digest, kind: "image" },
    creation_time: isoTime(task.createdMs),
    update_time: isoTime(task.updateMs),
  };
}

/** The job queue is shared, so an id may belong to another policy or to another type of job. */
async function executionIn(
  context: Context,
  request: ApiRequest<Params>,
): Promise<Result<Execution, ApiReply>> {
  const policy = await policyIn(context, request);
  if (!policy.ok) return policy;
  const id = request.params.execution;
  const found = isSequenceNumber(id)
    ? await read(context, (at) => jobExecutions.get(at, id))
    : null;
  if (found?.vendor.type === preheatJob && found.vendor.id === policy.value.id) return ok(found);
  return err(failed("not-found", `preheat policy ${policy.value.name} has no execution ${id}`));
}

const runFields = ["id", "status", "start_time", "end_time"] as const;
