// Harbor's operations that start, schedule and stop a scan of all artifacts and report its progress.

import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  type Context,
  commitFailed,
  failed,
  read,
  reply,
  requestActor,
  route,
  scheduleState,
} from "../../../access/index.ts";
import {
  type ApiScanAllStats,
  type ApiScheduleRequest,
  apiBase,
  isFinal,
  isoTime,
  jobSchedules,
  listExecutions,
  removeSchedule,
  scanAllScheduleSchema,
  scanAllStatsSchema,
  scheduleRequestSchema,
  setSchedule,
  stopExecution,
  type Trigger,
} from "../../../base/index.ts";
import {
  countScans,
  scanAll,
  scanAllVendor,
  startScanAll,
  stopQueuedScans,
} from "./scan-all.job.ts";

const schedulePath = `${apiBase}/system/scanAll/schedule`;

const audit: Audit = { resource: "schedule", state: scheduleState("getScanAllSchedule") };

export const scanAllRoutes = [
  route({
    operation: "getScanAllSchedule",
    method: "GET",
    path: schedulePath,
    access: { system: "scan-all:read" },
    schema: { reply: scanAllScheduleSchema },
    /** The body is empty if there is no schedule, as in Harbor. */
    async handle(context) {
      const schedule = await read(context, (reader) => jobSchedules.get(reader, scanAllVendor));
      if (schedule === null) {
        return { status: 200, headers: { "Content-Type": "application/json" }, body: null };
      }
      const { id, type, cron, nextMs, createdMs, updateMs } = schedule;
      return reply(200, {
        id,
        status: "Scheduled",
        schedule: { type, cron, next_scheduled_time: isoTime(nextMs) },
        creation_time: isoTime(createdMs),
        update_time: isoTime(updateMs),
      });
    },
  }),
  route({
    operation: "createScanAllSchedule",
    method: "POST",
    path: schedulePath,
    access: { system: "scan-all:create" },
    audit,
    schema: { body: scheduleRequestSchema },
    handle: create,
  }),
  route({
    operation: "updateScanAllSchedule",
    method: "PUT",
    path: schedulePath,
    access: { system: "scan-all:update" },
    audit,
    schema: { body: scheduleRequestSchema },
    async handle(context, request) {
      const { type } = request.body.schedule;
      if (type === "Manual") {
        return failed(
          "bad-request",
          "Manual is not a schedule; use POST to scan all artifacts now",
        );
      }
      if (type !== "None") return (await schedule(context, request)) ?? reply(200, null);
      const by = requestActor(context, request.identity);
      const removed = await removeSchedule(context.store, scanAllVendor, by);
      return removed.ok ? reply(200, null) : commitFailed(removed.error);
    },
  }),
  route({
    operation: "stopScanAll",
    method: "POST",
    path: `${apiBase}/system/scanAll/stop`,
    access: { system: "scan-all:stop" },
    audit: "job",
    schema: {},
    handle: stop,
  }),
  route({
    operation: "getLatestScanAllMetrics",
    method: "GET",
    path: `${apiBase}/scans/all/metrics`,
    access: { system: "scan-all:read" },
    schema: { reply: scanAllStatsSchema },
    handle: (context) => getStats(context, null),
  }),
  route({
    operation: "getLatestScheduledScanAllMetrics",
    method: "GET",
    path: `${apiBase}/scans/schedule/metrics`,
    access: { system: "scan-all:read" },
    schema: { reply: scanAllStatsSchema },
    handle: (context) => getStats(context, "SCHEDULE"),
  }),
];

type ScheduleCall = ApiRequest<unknown, unknown, ApiScheduleRequest>;

const created: ApiReply = { status: 201, headers: { Location: schedulePath }, body: null };

async function create(context: Context, request: ScheduleCall): Promise<ApiReply> {
  const { type } = request.body.schedule;
  if (type === "None") return created;
  if (type === "Manual") {
    const started = await startScanAll(context.store, requestActor(context, request.identity));
    context.jobs.wake();
    if (started.ok) return created;
    if (started.error.code !== "in-progress") return commitFailed(started.error);
    return failed("conflict", "a scan of all artifacts is already in progress");
  }
  if ((await read(context, (reader) => jobSchedules.get(reader, scanAllVendor))) !== null) {
    return failed("precondition", "a scan-all schedule already exists; use PUT to change it");
  }
  return (await schedule(context, request)) ?? created;
}

/** Sets the schedule. Returns an error response, or null. */
async function schedule(context: Context, request: ScheduleCall): Promise<ApiReply | null> {
  const { type = "Custom", cron } = request.body.schedule;
  const set = await setSchedule(context.store, {
    ...requestActor(context, request.identity),
    vendor: scanAllVendor,
    kind: scanAll,
    parameters: {},
    type,
    cron: cron ?? "",
  });
  if (set.ok) return null;
  const { error } = set;
  return error.code === "cron-invalid" ? failed("bad-request", error.message) : commitFailed(error);
}

async function stop(context: Context, { identity }: ApiRequest): Promise<ApiReply> {
  const { store } = context;
  const executions = await read(context, (reader) => listExecutions(reader, scanAllVendor));
  if (executions.length === 0) return failed("bad-request", "there is no scan-all job to stop");
  const by = requestActor(context, identity);
  // The scans of the latest execution may outlive it, if it failed or the job service stopped it.
  for (const { id } of executions.filter(({ status }, index) => index === 0 || !isFinal(status))) {
    const stopped = await stopExecution(store, id, by);
    if (!stopped.ok && stopped.error.code !== "execution-unknown") {
      return commitFailed(stopped.error);
    }
    const queued = await stopQueuedScans(store, id, by);
    if (!queued.ok) return commitFailed(queued.error);
  }
  return reply(202, null);
}

const triggerNames = { MANUAL: "Manual", SCHEDULE: "Schedule", EVENT: "Event" } as const;

async function getStats(
  context: Context,
  trigger: Trigger | null,
): Promise<ApiReply<ApiScanAllStats>> {
  const stats = await read(context, async (reader): Promise<ApiScanAllStats> => {
    const executions = await listExecutions(reader, scanAllVendor);
    const latest = executions.find((each) => trigger === null || each.trigger === trigger);
    if (latest === undefined) return { total: 0, completed: 0, ongoing: false };
    const metrics = await countScans(reader, latest);
    const completed = metrics.Success + metrics.Error + metrics.Stopped;
    return {
      total: completed + metrics.Pending + metrics.Running,
      completed,
      metrics,
      ongoing: !isFinal(latest.status),
      trigger: triggerNames[latest.trigger],
    };
  });
  return reply(200, stats);
}
