// The routes of restore plans and jobs.

import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  pagedReply,
  pageOf,
  pageQuery,
  projectParams,
  read,
  reply,
  requestActor,
  route,
} from "../../../access/index.ts";
import {
  type ApiRestoreJob,
  arrayOf,
  type Execution,
  isoTime,
  isSequenceNumber,
  jobExecutions,
  listExecutions,
  pathParams,
  readLog,
  restoreJobSchema,
  restorePlanSchema,
  restoreRequestSchema,
  startExecution,
  stopExecution,
} from "../../../base/index.ts";
import { executionFor, type RestoreAttributes, restoreJob } from "./queue.ts";
import { access, authorizeRestore, type RestoreRequest, selectionOf } from "./selection.api.ts";

const all = "/api/v2.0/restores";

const params = pathParams({ restore: { type: "integer" } });
type JobRequest = ApiRequest<XStatic<typeof params>>;

const query = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size, ...projectParams.properties },
} as const;

export const restoreJobRoutes = [
  route({
    operation: "sampanPlanRestore",
    method: "POST",
    path: `${all}/plan`,
    access,
    audit: null,
    schema: { body: restoreRequestSchema, reply: restorePlanSchema },
    async handle(context, request) {
      const selection = await selectionOf(context, request);
      if (!selection.ok) return selection.error;
      const { planRestore } = await import("./plan.ts");
      return reply(200, await read(context, (reader) => planRestore(reader, selection.value)));
    },
  }),
  route({
    operation: "sampanStartRestore",
    method: "POST",
    path: all,
    access,
    audit: "job",
    schema: { body: restoreRequestSchema, reply: restoreJobSchema },
    handle: start,
  }),
  route({
    operation: "sampanListRestores",
    method: "GET",
    path: all,
    access,
    schema: { query, reply: arrayOf(restoreJobSchema) },
    async handle(context, request) {
      const allowed = await authorizeRestore(
        context,
        request.identity,
        request.query.project ?? null,
      );
      if (!allowed.ok) return allowed.error;
      const vendor = { type: restoreJob, ...(allowed.value && { id: allowed.value.id }) };
      const found = await read(context, (reader) => listExecutions(reader, vendor));
      const body = pageOf(found, request.query).map(apiJob);
      return pagedReply(request.url, request.query, { total: found.length, body });
    },
  }),
  route({
    operation: "sampanGetRestore",
    method: "GET",
    path: `${all}/:restore`,
    access,
    schema: { params, reply: restoreJobSchema },
    handle: withJob<ApiRestoreJob>(async (_, job) => reply(200, apiJob(job))),
  }),
  route({
    operation: "sampanGetRestoreLog",
    method: "GET",
    path: `${all}/:restore/log`,
    access,
    schema: { params },
    handle: withJob(async (context, job) =>
      reply(200, await read(context, (reader) => readLog(reader, job.firstTask))),
    ),
  }),
  route({
    operation: "sampanStopRestore",
    method: "POST",
    path: `${all}/:restore/stop`,
    access,
    audit: "job",
    schema: { params },
    handle: withJob(stop),
  }),
];

/** For each project. */
const unfinishedMax = 100;

async function start(context: Context, request: RestoreRequest): Promise<ApiReply<ApiRestoreJob>> {
  const selection = await selectionOf(context, request);
  if (!selection.ok) return selection.error;
  const { actor } = requestActor(context, request.identity);
  const execution = executionFor(request.body, { selection: selection.value, actor });
  const others = await read(context, (reader) => listExecutions(reader, execution.vendor));
  if (others.filter(({ endMs }) => endMs === null).length >= unfinishedMax) {
    return failed("too-many-requests", `${unfinishedMax} restores are waiting; try again later`);
  }
  const started = await startExecution(context.store, { ...execution, actor });
  if (!started.ok) return commitFailed(started.error);
  context.jobs.wake();
  return {
    status: 201,
    headers: { Location: `${all}/${started.value.id}` },
    body: apiJob(started.value),
  };
}

function withJob<Body = never>(
  handle: (context: Context, job: Execution, request: JobRequest) => Promise<ApiReply<Body>>,
) {
  return async (context: Context, request: JobRequest): Promise<ApiReply<Body>> => {
    const id = request.params.restore;
    const found = isSequenceNumber(id)
      ? await read(context, (at) => jobExecutions.get(at, id))
      : null;
    const job = found?.vendor.type === restoreJob ? found : null;
    const allowed = await authorizeRestore(
      context,
      request.identity,
      job?.vendor.id || null,
      job ? apiJob(job).request : {},
    );
    if (!allowed.ok) return allowed.error;
    return job === null
      ? failed("not-found", `restore ${id} not found`)
      : handle(context, job, request);
  };
}

async function stop(context: Context, { id }: Execution, request: JobRequest): Promise<ApiReply> {
  const stopped = await stopExecution(context.store, id, requestActor(context, request.identity));
  if (!stopped.ok && stopped.error.code !== "execution-unknown") return commitFailed(stopped.error);
  return reply(200, null);
}

export function apiJob({
  id,
  status,
  message,
  attributes,
  startMs,
  endMs,
}: Execution): ApiRestoreJob {
  const times = {
    start_time: isoTime(startMs),
    ...(endMs !== null && { end_time: isoTime(endMs) }),
  };
  return { id, status, message, ...times, ...(attributes as RestoreAttributes) };
}
