// Harbor's job service API: worker pools, workers, job queues and schedules. The list of recent
// jobs is Sampan's own.

import { hostname } from "node:os";
import type { Snapshot } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  type ListReply,
  pagedReply,
  pageOf,
  pageQuery,
  read,
  reply,
  requestActor,
  route,
  windowOf,
} from "../../access/index.ts";
import {
  type ApiJob,
  type ApiJobQueue,
  type ApiQueueAction,
  type ApiSchedule,
  type ApiWorker,
  type ApiWorkerPool,
  arrayOf,
  isoTime,
  isPaused,
  jobQueueSchema,
  jobSchema,
  jobStatuses,
  jobTasks,
  type Lease,
  listLeases,
  listRecentTasks,
  pageRecentTasks,
  pageSchedules,
  queueActionSchema,
  readLog,
  runsHereMax,
  schedulePausedSchema,
  schedulerQueue,
  scheduleSchema,
  setPaused,
  stopTasks,
  type Task,
  workerPoolSchema,
  workerSchema,
} from "../../base/index.ts";
import { preheatJob, scheduleJob } from "../../delivery/index.ts";

const all = "all";
const base = "/api/v2.0/jobservice";

const textParam = { type: "string", maxLength: 255 } as const;
const named = <Name extends string>(name: Name) => {
  const properties = { [name]: textParam } as Record<Name, typeof textParam>;
  return { params: { type: "object", required: [name], properties } } as const;
};

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size },
} as const;

const jobsQuery = {
  ...listQuery,
  properties: {
    ...listQuery.properties,
    job_type: textParam,
    status: { type: "string", enum: jobStatuses },
  },
} as const;

/** The list of jobs and its filters cover this many of the newest jobs. */
const recentJobsMax = 1_000;

const jobStatusHeader = "X-Job-Status";

const mayList = { system: "jobservice-monitor:list" } as const;
const mayStop = { system: "jobservice-monitor:stop" } as const;

export const jobServiceRoutes = [
  route({
    operation: "getWorkerPools",
    method: "GET",
    path: `${base}/pools`,
    access: mayList,
    schema: { reply: arrayOf(workerPoolSchema) },
    handle: listPools,
  }),
  route({
    operation: "getWorkers",
    method: "GET",
    path: `${base}/pools/:pool/workers`,
    access: mayList,
    schema: { ...named("pool"), reply: arrayOf(workerSchema) },
    handle: listWorkers,
  }),
  route({
    operation: "sampanListJobs",
    method: "GET",
    path: `${base}/jobs`,
    access: mayList,
    schema: { query: jobsQuery, reply: arrayOf(jobSchema) },
    async handle(context, { query, url }) {
      if (!query.job_type && !query.status) {
        const { items, total } = await read(context, (reader) =>
          pageRecentTasks(reader, recentJobsMax, windowOf(query)),
        );
        return pagedReply(url, query, { total, body: items.map(apiJob) });
      }
      const recent = await read(context, (reader) => listRecentTasks(reader, recentJobsMax));
      const found = recent
        .filter(({ kind }) => !query.job_type || kind === query.job_type.toUpperCase())
        .filter(({ status }) => !query.status || status === query.status);
      return pagedReply(url, query, {
        total: found.length,
        body: pageOf(found, query).map(apiJob),
      });
    },
  }),
  route({
    operation: "stopRunningJob",
    method: "PUT",
    path: `${base}/jobs/:job`,
    access: mayStop,
    audit: "job",
    schema: named("job"),
    handle: stopJob,
  }),
  route({
    operation: "actionGetJobLog",
    method: "GET",
    path: `${base}/jobs/:job/log`,
    access: mayList,
    schema: named("job"),
    async handle(context, { params }) {
      const id = jobNumber(params.job);
      return read(context, async (reader) => {
        const task = await jobTasks.get(reader, id);
        if (task === null) return failed("not-found", `job ${params.job} not found`);
        return reply(200, await readLog(reader, id));
      });
    },
  }),
  route({
    operation: "listJobQueues",
    method: "GET",
    path: `${base}/queues`,
    access: mayList,
    schema: { reply: arrayOf(jobQueueSchema) },
    async handle(context) {
      const nowMs = context.env.clock.now();
      async function readQueue(reader: Snapshot, kind: string): Promise<ApiJobQueue> {
        const [status, hold] = await Promise.all([
          context.jobs.readQueue(reader, kind, nowMs),
          context.jobs.readHeld(reader, kind),
        ]);
        const latency = Math.floor(status.latencyMs / 1_000);
        const queue = { job_type: kind, count: status.count, latency, paused: status.isPaused };
        return hold === null ? queue : { ...queue, hold };
      }
      const body = await read(context, (reader) =>
        Promise.all(queuesOf(context).map((kind) => readQueue(reader, kind))),
      );
      return reply(200, body);
    },
  }),
  route({
    operation: "actionPendingJobs",
    method: "PUT",
    path: `${base}/queues/:queue`,
    access: mayStop,
    audit: "job",
    schema: { ...named("queue"), body: queueActionSchema },
    handle: actOnQueue,
  }),
  route({
    operation: "listSchedules",
    method: "GET",
    path: "/api/v2.0/schedules",
    access: mayList,
    schema: { query: listQuery, reply: arrayOf(scheduleSchema) },
    async handle(context, { query, url }) {
      const { items, total } = await read(context, (reader) =>
        pageSchedules(reader, windowOf(query)),
      );
      const body = items.map(
        ({ id, vendor, cron, updateMs }): ApiSchedule => ({
          id,
          vendor_type: vendor.type === scheduleJob ? preheatJob : vendor.type,
          vendor_id: vendor.id === 0 ? -1 : vendor.id,
          cron,
          update_time: isoTime(updateMs),
        }),
      );
      return pagedReply(url, query, { total, body });
    },
  }),
  route({
    operation: "getSchedulePaused",
    method: "GET",
    path: "/api/v2.0/schedules/:queue/paused",
    access: "user",
    schema: { ...named("queue"), reply: schedulePausedSchema },
    async handle(context, { params }) {
      if (params.queue.toLowerCase() !== all) {
        return failed(
          "bad-request",
          'schedules can only be paused together; use the job type "all"',
        );
      }
      const paused = await read(context, (reader) => isPaused(reader, schedulerQueue));
      return reply(200, { paused });
    },
  }),
];

/** Other processes are found through their leases, so the only idle pool listed is this process. */
async function listPools(context: Context): Promise<ListReply<ApiWorkerPool>> {
  const { jobs, env } = context;
  const leases = await read(context, listLeases);
  const own: ApiWorkerPool = {
    worker_pool_id: jobs.owner,
    pid: process.pid,
    host: hostname(),
    start_at: isoTime(jobs.startedMs),
    heartbeat_at: isoTime(env.clock.now()),
    concurrency: runsHereMax,
  };
  const others = new Map<string, ApiWorkerPool>();
  for (const { owner, beatMs } of leases.filter((lease) => lease.owner !== jobs.owner)) {
    const heartbeat = isoTime(beatMs);
    others.set(owner, { worker_pool_id: owner, heartbeat_at: heartbeat, concurrency: runsHereMax });
  }
  return reply(200, [own, ...others.values()]);
}

async function listWorkers(
  context: Context,
  { params }: ApiRequest<{ readonly pool: string }>,
): Promise<ListReply<ApiWorker>> {
  const { owner } = context.jobs;
  const leases = await read(context, listLeases);
  const isAsked = (pool: string) => params.pool === all || params.pool === pool;
  const busy = leases.filter((lease) => isAsked(lease.owner));
  if (busy.length === 0 && !isAsked(owner)) {
    return failed("not-found", `worker pool ${params.pool} not found`);
  }
  const own = busy.filter((lease) => lease.owner === owner).length;
  const idle = isAsked(owner) ? Math.max(0, runsHereMax - own) : 0;
  const waiting = Array.from({ length: idle }, (_, index) => ({
    id: `${owner}/idle-${index + 1}`,
    pool_id: owner,
  }));
  return reply(200, [...busy.map(apiWorker), ...waiting]);
}

function apiWorker({ task, kind, owner, startMs, beatMs }: Lease): ApiWorker {
  return {
    id: `${owner}/${task}`,
    pool_id: owner,
    job_name: kind,
    job_id: String(task),
    start_at: isoTime(startMs),
    checkin_at: isoTime(beatMs),
  };
}

function apiJob(task: Task): ApiJob {
  const { repository, digest } = task.parameters;
  const hasArtifact = typeof repository === "string" && typeof digest === "string";
  return {
    id: task.id,
    job_type: task.kind,
    status: task.status,
    status_message: task.message,
    ...(hasArtifact ? { repository, digest } : {}),
    creation_time: isoTime(task.createdMs),
    ...(task.startMs === null ? {} : { start_time: isoTime(task.startMs) }),
    ...(task.endMs === null ? {} : { end_time: isoTime(task.endMs) }),
  };
}

/**
 * Stopping an unknown job succeeds, because it may have ended. Harbor also returns 200 without a
 * body, so a header reports the job's previous status, such as `Running` or `Success`. The header
 * is absent if the job is unknown.
 */
async function stopJob(
  context: Context,
  { params, identity }: ApiRequest<{ readonly job: string }>,
): Promise<ApiReply> {
  const by = requestActor(context, identity);
  if (params.job === all) {
    const leases = await read(context, listLeases);
    const ids = leases.map(({ task }) => task);
    const stopped = await stopTasks(context.store, ids, by);
    return stopped.ok ? reply(200, null) : commitFailed(stopped.error);
  }
  const id = jobNumber(params.job);
  const task = await read(context, (reader) => jobTasks.get(reader, id));
  if (task === null) return reply(200, null);
  const stopped = await stopTasks(context.store, [id], by);
  if (!stopped.ok) return commitFailed(stopped.error);
  return { status: 200, headers: { [jobStatusHeader]: task.status }, body: null };
}

/** Returns 0, which is no job's ID, if the text is not a number. */
function jobNumber(text: string): number {
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

const queuesOf = ({ jobs }: Context): readonly string[] => [...jobs.kinds, schedulerQueue];

async function actOnQueue(
  context: Context,
  { params, body, identity }: ApiRequest<{ readonly queue: string }, unknown, ApiQueueAction>,
): Promise<ApiReply> {
  const { store, jobs } = context;
  const by = requestActor(context, identity);
  const asked = params.queue.toUpperCase();
  const queues = queuesOf(context).filter((kind) => asked === all.toUpperCase() || asked === kind);
  if (queues.length === 0) return failed("not-found", `job queue ${params.queue} not found`);
  for (const kind of queues) {
    const done =
      body.action === "stop"
        ? await jobs.stopQueue(kind, by)
        : await setPaused(store, kind, { ...by, paused: body.action === "pause" });
    if (!done.ok) return commitFailed(done.error);
  }
  jobs.wake();
  return reply(200, null);
}
