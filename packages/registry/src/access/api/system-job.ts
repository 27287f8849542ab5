// The routes of a system job. Harbor offers the same seven operations for garbage collection and
// for the audit log purge. One path both sets the schedule and starts a job manually.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  type Actor,
  type ApiJobExecution,
  type ApiScheduleRequest,
  type Attributes,
  arrayOf,
  type Execution,
  isoTime,
  jobExecutionSchema,
  jobExecutions,
  jobSchedules,
  listExecutions,
  listTasks,
  queueStatus,
  readLog,
  removeSchedule,
  type Schedule,
  scheduleRequestSchema,
  scheduleTypes,
  setSchedule,
  startExecution,
  stopExecution,
  timeOrZero,
} from "../../base/index.ts";
import { actorOf, type Identity } from "../auth/auth.ts";
import { scheduleState } from "./audit-state.ts";
import { commitFailed, failed } from "./failure.ts";
import { comparatorOf, matches, parseFilter } from "./filter.ts";
import { type PageQuery, pagedReply, pageOf, pageQuery } from "./paging.ts";
import type { ApiReply, ApiRequest, Audit, Context, ListReply } from "./route.ts";
import { read, reply, route } from "./route.ts";

export interface SystemJob {
  /** The name of the job type, which is also its vendor type. */
  readonly kind: string;
  readonly path: string;
  readonly resource: "garbage-collection" | "purge-audit";
  /** Harbor's operationIds. */
  readonly operations: Readonly<
    Record<"schedule" | "create" | "update" | "history" | "get" | "stop" | "log", string>
  >;
  /** Validates a request's parameters and returns those that the job uses, or an error message. */
  parse(parameters: Attributes): Result<Attributes, string>;
}

const jobParams = {
  type: "object",
  required: ["id"],
  properties: { id: { type: "integer", minimum: 0, maximum: Number.MAX_SAFE_INTEGER } },
} as const;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: pageQuery,
} as const;

type ByJob = ApiRequest<{ readonly id: number }>;

export function systemJobRoutes<Path extends string>(job: SystemJob & { readonly path: Path }) {
  const { resource, operations } = job;
  const path: Path = job.path;
  const audit: Audit = { resource: "schedule", state: scheduleState(operations.schedule) };
  return [
    route({
      operation: operations.schedule,
      method: "GET",
      path: `${path}/schedule`,
      access: { system: `${resource}:read` },
      schema: { reply: jobExecutionSchema },
      handle: (context) => getSchedule(context, job),
    }),
    route({
      operation: operations.create,
      method: "POST",
      path: `${path}/schedule`,
      access: { system: `${resource}:create` },
      audit,
      schema: { body: scheduleRequestSchema },
      async handle(context, request) {
        const set = await setOrBegin(context, job, request);
        if (!set.ok) return set.error;
        // It is the execution that was started, or else the schedule.
        const Location = `${path}/${set.value ?? "schedule"}`;
        return { status: 201, headers: { Location }, body: null };
      },
    }),
    route({
      operation: operations.update,
      method: "PUT",
      path: `${path}/schedule`,
      access: { system: `${resource}:update` },
      audit,
      schema: { body: scheduleRequestSchema },
      async handle(context, request) {
        const set = await setOrBegin(context, job, request);
        return set.ok ? reply(200, null) : set.error;
      },
    }),
    route({
      operation: operations.history,
      method: "GET",
      path,
      access: { system: `${resource}:list` },
      schema: { query: listQuery, reply: arrayOf(jobExecutionSchema) },
      handle: (context, request) => history(context, job, request),
    }),
    route({
      operation: operations.get,
      method: "GET",
      path: `${path}/:id`,
      access: { system: `${resource}:read` },
      schema: { params: jobParams, reply: jobExecutionSchema },
      async handle(context, { params }) {
        const execution = await read(context, (reader) => findOwn(reader, job, params.id));
        return execution === null ? unknown(job, params.id) : reply(200, apiExecution(execution));
      },
    }),
    route({
      operation: operations.stop,
      method: "PUT",
      path: `${path}/:id`,
      access: { system: `${resource}:stop` },
      audit: "job",
      schema: { params: jobParams },
      handle: (context, request) => stop(context, job, request),
    }),
    route({
      operation: operations.log,
      method: "GET",
      path: `${path}/:id/log`,
      access: { system: `${resource}:read` },
      schema: { params: jobParams },
      handle: (context, request) => getLog(context, job, request),
    }),
  ];
}

/** The body is empty if there is no schedule, as in Harbor. */
async function getSchedule(context: Context, job: SystemJob): Promise<ApiReply<ApiJobExecution>> {
  const schedule = await read(context, (reader) => jobSchedules.get(reader, vendorOf(job)));
  if (schedule !== null) return reply(200, apiSchedule(schedule));
  return { status: 200, headers: { "Content-Type": "application/json" }, body: null };
}

const vendorOf = ({ kind }: SystemJob) => ({ type: kind, id: 0 });

function apiSchedule(schedule: Schedule): ApiJobExecution {
  const { id, type, cron, parameters, nextMs, createdMs, updateMs } = schedule;
  return {
    id,
    job_name: "",
    job_kind: cron,
    job_parameters: JSON.stringify(parameters),
    job_status: "Pending",
    deleted: false,
    schedule: { type: scheduleTypeOf(type), cron, next_scheduled_time: isoTime(nextMs) },
    creation_time: isoTime(createdMs),
    update_time: isoTime(updateMs),
  };
}

type ScheduleType = ApiJobExecution["schedule"]["type"];

function scheduleTypeOf(text: string): ScheduleType {
  return scheduleTypes.find((type) => type === text) ?? "Custom";
}

type ScheduleSetting = ApiRequest<unknown, unknown, ApiScheduleRequest>;

export function requestActor({ env }: Context, identity: Identity): Actor {
  return { actor: actorOf(identity), nowMs: env.clock.now() };
}

/** Returns the id of the execution that was started, or null if none was. */
async function setOrBegin(
  context: Context,
  job: SystemJob,
  { body, identity }: ScheduleSetting,
): Promise<Result<number | null, ApiReply>> {
  const { store, jobs } = context;
  const { type, cron } = body.schedule;
  const { kind } = job;
  const vendor = vendorOf(job);
  const by = requestActor(context, identity);
  if (type === "None") {
    const removed = await removeSchedule(store, vendor, by);
    return removed.ok ? ok(null) : err(commitFailed(removed.error));
  }
  const parameters = job.parse(body.parameters ?? {});
  if (!parameters.ok) return err(failed("bad-request", parameters.error));
  // As in Harbor, a request without a type changes nothing.
  if (type === undefined) return ok(null);
  const asked = { vendor, kind, parameters: parameters.value, ...by };
  if (type !== "Manual") {
    const set = await setSchedule(store, { ...asked, type, cron: cron ?? "" });
    if (set.ok) return ok(null);
    const { error } = set;
    const isCron = error.code === "cron-invalid";
    return err(isCron ? failed("bad-request", error.message) : commitFailed(error));
  }
  if (await isFull(context, kind)) {
    return err(
      failed("too-many-requests", `${waitingMax} ${kind} jobs are already queued; try again later`),
    );
  }
  const begun = await startExecution(store, {
    ...asked,
    trigger: "MANUAL",
    attributes: parameters.value,
    tasks: [{ kind, parameters: parameters.value }],
  });
  if (!begun.ok) return err(commitFailed(begun.error));
  jobs.wake();
  return ok(begun.value.id);
}

/** The limit of queued executions, each of which would repeat the same work. */
const waitingMax = 100;

async function isFull(context: Context, kind: string): Promise<boolean> {
  const nowMs = context.env.clock.now();
  const { count } = await read(context, (reader) => queueStatus(reader, kind, nowMs));
  return count >= waitingMax;
}

const sortFields = {
  id: ({ id }: Execution) => id,
  creation_time: ({ startMs }: Execution) => startMs,
  update_time: ({ updateMs }: Execution) => updateMs,
  job_status: ({ status }: Execution) => status,
};

/** Lists executions newest first, unless `sort` gives another order. */
async function history(
  context: Context,
  job: SystemJob,
  { query, url }: ApiRequest<unknown, PageQuery>,
): Promise<ListReply<ApiJobExecution>> {
  const filter = parseFilter(query.q, ["id", "status", "job_status", "trigger"]);
  if (!filter.ok) return failed("bad-request", filter.error);
  const all = await read(context, (reader) => listExecutions(reader, vendorOf(job)));
  const found = all.filter(({ id, status, trigger }) =>
    matches(filter.value, { id: String(id), status, job_status: status, trigger }),
  );
  const body = pageOf(found.sort(comparatorOf(query.sort, sortFields)), query).map(apiExecution);
  return pagedReply(url, query, { total: found.length, body });
}

function apiExecution(execution: Execution): ApiJobExecution {
  const { id, vendor, trigger, attributes, status, startMs, updateMs } = execution;
  return {
    id,
    job_name: vendor.type,
    job_kind: trigger,
    job_parameters: JSON.stringify(attributes),
    job_status: status,
    deleted: false,
    schedule: {
      type: trigger === "SCHEDULE" ? "Schedule" : "Manual",
      next_scheduled_time: timeOrZero(null),
    },
    creation_time: isoTime(startMs),
    update_time: isoTime(updateMs),
  };
}

/** Returns null if the execution does not exist or belongs to another job type. */
async function findOwn(reader: Reader, job: SystemJob, id: number): Promise<Execution | null> {
  const execution = await jobExecutions.get(reader, id);
  return execution?.vendor.type === job.kind ? execution : null;
}

const unknown = ({ kind }: SystemJob, id: number) =>
  failed("not-found", `${kind} job ${id} not found`);

async function stop(
  context: Context,
  job: SystemJob,
  { params, identity }: ByJob,
): Promise<ApiReply> {
  const execution = await read(context, (reader) => findOwn(reader, job, params.id));
  if (execution === null) return unknown(job, params.id);
  const stopped = await stopExecution(context.store, execution.id, requestActor(context, identity));
  if (stopped.ok) return reply(200, null);
  const { error } = stopped;
  return error.code === "execution-unknown" ? unknown(job, params.id) : commitFailed(error);
}

async function getLog(context: Context, job: SystemJob, { params }: ByJob): Promise<ApiReply> {
  return read(context, async (reader) => {
    const execution = await findOwn(reader, job, params.id);
    const [task] = execution === null ? [] : await listTasks(reader, execution);
    return task === undefined
      ? unknown(job, params.id)
      : reply(200, await readLog(reader, task.id));
  });
}
