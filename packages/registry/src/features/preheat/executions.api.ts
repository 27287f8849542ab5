// Harbor's routes for the executions of a preheat policy, their tasks and the tasks' logs.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import { listExecutions, listTasks, stopExecution } from "../../jobs/executions.ts";
import { type Execution, findExecution, type Task } from "../../jobs/records.ts";
import { readLog } from "../../jobs/runs.ts";
import { commitFailed, failed } from "../../management/failure.ts";
import type { PageQuery } from "../../management/paging.ts";
import type { ApiReply, ApiRequest, Context, Route } from "../../management/route.ts";
import { read, reply } from "../../management/route.ts";
import { requestActor } from "../../management/system-job.ts";
import { isoTime } from "../../management/time.ts";
import { isSequenceNumber } from "../../meta/settings.ts";
import {
  type ApiPreheatExecution,
  type ApiPreheatTask,
  arrayOf,
  preheatExecutionSchema,
  preheatTaskSchema,
  stopPreheatSchema,
} from "../../schema/index.ts";
import { type PolicyParams, policyIn, policyParams, policyPath } from "./policies.api.ts";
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

export const executionRoutes: readonly Route[] = [
  {
    operation: "ListExecutions",
    method: "GET",
    path: `${policyPath}/executions`,
    access: { project: "preheat-policy:list" },
    schema: { params: policyParams, query: listQuery, reply: arrayOf(preheatExecutionSchema) },
    handle: list,
  },
  {
    operation: "GetExecution",
    method: "GET",
    path: one,
    access: { project: "preheat-policy:read" },
    schema: { params, reply: preheatExecutionSchema },
    handle: get,
  },
  {
    operation: "StopExecution",
    method: "PATCH",
    path: one,
    access: { project: "preheat-policy:update" },
    schema: { params, body: stopPreheatSchema },
    handle: stop,
  },
  {
    operation: "ListTasks",
    method: "GET",
    path: `${one}/tasks`,
    access: { project: "preheat-policy:list" },
    schema: { params, query: listQuery, reply: arrayOf(preheatTaskSchema) },
    handle: tasks,
  },
  {
    operation: "GetPreheatLog",
    method: "GET",
    path: `${one}/tasks/:task/logs`,
    access: { project: "preheat-policy:read" },
    schema: { params: taskParams },
    handle: log,
  },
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
  const found = isSequenceNumber(id) ? await read(context, (at) => findExecution(at, id)) : null;
  if (found?.vendor.type === preheatJob && found.vendor.id === policy.value.id) return ok(found);
  return err(failed("not-found", `preheat policy ${policy.value.name} has no execution ${id}`));
}

const runFields = ["id", "status", "start_time", "end_time"] as const;

async function list(context: Context, request: ApiRequest<PolicyParams, PageQuery>) {
  const policy = await policyIn(context, request);
  if (!policy.ok) return policy.error;
  const found = await read(context, (reader) => listExecutions(reader, vendorOf(policy.value)));
  return listReply(request, found.map(apiExecution), [...runFields, "trigger", "vendor_type"]);
}

async function get(context: Context, request: ApiRequest<Params>): Promise<ApiReply> {
  const found = await executionIn(context, request);
  return found.ok ? reply(200, apiExecution(found.value)) : found.error;
}

async function stop(context: Context, request: ApiRequest<Params, unknown, { status?: string }>) {
  const found = await executionIn(context, request);
  if (!found.ok) return found.error;
  if (request.body.status !== "Stopped") return failed("bad-request", "status must be Stopped");
  const by = requestActor(context, request.identity);
  const stopped = await stopExecution(context.store, found.value.id, by);
  if (stopped.ok || stopped.error.code === "execution-unknown") return reply(200, null);
  return commitFailed(stopped.error);
}

async function tasks(context: Context, request: ApiRequest<Params, PageQuery>): Promise<ApiReply> {
  const found = await executionIn(context, request);
  if (!found.ok) return found.error;
  const all = await read(context, (reader) => listTasks(reader, found.value));
  return listReply(request, all.map(apiTask), [...runFields, "execution_id"]);
}

async function log(context: Context, request: ApiRequest<XStatic<typeof taskParams>>) {
  const found = await executionIn(context, request);
  if (!found.ok) return found.error;
  const { id, firstTask, taskCount } = found.value;
  const { task } = request.params;
  if (task < firstTask || task >= firstTask + taskCount) {
    return failed("not-found", `preheat execution ${id} has no task ${task}`);
  }
  return reply(200, await read(context, (reader) => readLog(reader, task)));
}
