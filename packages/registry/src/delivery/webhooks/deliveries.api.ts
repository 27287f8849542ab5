// The routes for the deliveries of a webhook policy: Harbor's executions, tasks and jobs, and
// Sampan's own routes that repeat or stop a delivery.

import { err } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  type ListReply,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  projectParams,
  reply,
  requestActor,
  route,
} from "../../access/index.ts";
import {
  type ApiWebhookExecution,
  type ApiWebhookJob,
  type ApiWebhookTask,
  arrayOf,
  isoTime,
  pathParams,
  webhookExecutionSchema,
  webhookFormats,
  webhookJobSchema,
  webhookTaskSchema,
} from "../../base/index.ts";
import { listQuery, listReply, replyTo } from "../preheat/replies.api.ts";
import type { Delivery } from "./delivery.core.ts";
import { bodyOf } from "./formats.core.ts";
import { deliveryUnknown, redeliver, stopDelivery } from "./manual.store.ts";
import {
  audit,
  locationOf,
  policyParams,
  policyPath,
  type WebhookDeps,
  webhookPath,
  withPolicy,
} from "./policies.api.ts";
import type { Policy } from "./policy.core.ts";
import {
  findDelivery,
  newestDeliveries,
  scanDeliveries,
  webhookDeliveries,
  webhookMessages,
} from "./queues.store.ts";

const executionPath = `${policyPath}/executions/:execution`;
/** A message may be large, and its memory is reserved only after it has been read. */
const messagesAtOnce = 16;
const id = { type: "integer" } as const;

const params = pathParams({ ...policyParams.properties, execution: id });
type Params = XStatic<typeof params>;

const taskParams = pathParams({ ...params.properties, task: id });

const jobsQuery = {
  type: "object",
  required: ["policy_id", "page", "page_size"],
  properties: {
    ...pageQuery,
    policy_id: id,
    status: { type: "array", maxItems: 10, items: { type: "string", maxLength: 255 } },
  },
} as const;

export const deliveryRoutes = [
  route({
    operation: "ListExecutionsOfWebhookPolicy",
    method: "GET",
    path: `${policyPath}/executions`,
    access: { project: "notification-policy:read" },
    schema: { params: policyParams, query: listQuery, reply: arrayOf(webhookExecutionSchema) },
    handle: (context, request) => list(context, request, { statuses: [], render: apiExecution }),
  }),
  route({
    operation: "ListTasksOfWebhookExecution",
    method: "GET",
    path: `${executionPath}/tasks`,
    access: { project: "notification-policy:read" },
    schema: { params, query: listQuery, reply: arrayOf(webhookTaskSchema) },
    handle: (context, request) =>
      withDelivery(context, request, (delivery) =>
        listReply(request, [apiTask(delivery)], ["id", "status", "start_time", "end_time"]),
      ),
  }),
  route({
    operation: "GetLogsOfWebhookTask",
    method: "GET",
    path: `${executionPath}/tasks/:task/log`,
    access: { project: "notification-policy:read" },
    schema: { params: taskParams },
    handle: (context, request) =>
      withDelivery(context, request, ({ id, log }) => {
        const { task } = request.params;
        if (task !== id) return failed("not-found", `execution ${id} has no task ${task}`);
        return reply(200, log.map((line) => `${line}\n`).join(""));
      }),
  }),
  route({
    operation: "ListWebhookJobs",
    method: "GET",
    path: `${webhookPath}/jobs`,
    access: { project: "notification-policy:list" },
    schema: { params: projectParams, query: jobsQuery, reply: arrayOf(webhookJobSchema) },
    handle: (context, request) => {
      const { policy_id: policy, status = [] } = request.query;
      const statuses = status.flatMap((each) => each.toLowerCase().split(","));
      return list(context, { ...request, params: { policy } }, { statuses, render: apiJob });
    },
  }),
  route({
    operation: "sampanRedeliverWebhook",
    method: "POST",
    path: `${executionPath}/redeliver`,
    access: { project: "notification-policy:update" },
    audit,
    schema: { params },
    handle: (context, request, { wake }: WebhookDeps) =>
      withPolicy(context, request, async (_, policy) => {
        const by = { ...requestActor(context, request.identity), uuid: context.env.random.uuid() };
        const ref = { policy, id: request.params.execution };
        const queued = await redeliver(context.store, ref, by).finally(wake);
        if (!queued.ok) return replyTo(queued);
        return replyTo(queued, `${locationOf(request, policy.id)}/executions/${queued.value}`);
      }),
  }),
  route({
    operation: "sampanStopWebhookDelivery",
    method: "POST",
    path: `${executionPath}/stop`,
    access: { project: "notification-policy:update" },
    audit,
    schema: { params },
    handle: (context, request, { wake }: WebhookDeps) =>
      withPolicy(context, request, async (_, policy) => {
        const by = requestActor(context, request.identity);
        const ref = { policy, id: request.params.execution };
        return replyTo(await stopDelivery(context.store, ref, by).finally(wake));
      }),
  }),
];

function withDelivery<Body = never>(
  context: Context,
  request: ApiRequest<Params>,
  answer: (delivery: Delivery) => ApiReply<Body>,
): Promise<ApiReply<Body>> {
  const id = request.params.execution;
  return withPolicy(context, request, async (reader, policy) => {
    const delivery = await findDelivery(reader, policy, id);
    return delivery === null ? replyTo(err(deliveryUnknown({ policy, id }))) : answer(delivery);
  });
}

/** The fields that a list can be filtered and sorted by. */
function summaryOf({ id, status, eventType, trigger, createdMs, updatedMs }: Delivery) {
  return {
    id,
    status: status === "Pending" ? "Running" : status,
    event_type: eventType,
    trigger,
    start_time: isoTime(createdMs),
    ...(status !== "Pending" && { end_time: isoTime(updatedMs) }),
  };
}

type Render<Shown> = (delivery: Delivery, payload: string, policy: Policy) => Shown;

/** Lists deliveries, newest first. Only those of the requested page are held whole. */
function list<Shown>(
  context: Context,
  request: ApiRequest<{ readonly policy: number }, PageQuery>,
  { statuses, render }: { readonly statuses: readonly string[]; readonly render: Render<Shown> },
): Promise<ListReply<Shown>> {
  return withPolicy(context, request, async (reader, policy) => {
    const page = await findPage(reader, policy, request, statuses);
    // Without a list, it is a failure.
    if (!Array.isArray(page.body)) return page as ApiReply;
    const ids = (page.body as { id: number }[]).map(({ id }) => ({
      policy: policy.id,
      delivery: id,
    }));
    const body: Shown[] = [];
    let bytes = 0;
    for (let start = 0; start < ids.length; start += messagesAtOnce) {
      const some = ids.slice(start, start + messagesAtOnce);
      const [deliveries, messages] = await Promise.all([
        webhookDeliveries.readable.getMany(reader, some),
        webhookMessages.getMany(reader, some),
      ]);
      for (const [at, delivery] of deliveries.entries()) {
        const message = messages[at];
        if (!delivery || !message) continue;
        const payload = bodyOf(message, delivery.format, policy);
        bytes += payload.length;
        request.reserve(bytes);
        body.push(render(delivery, payload, policy));
      }
    }
    return { ...page, body };
  });
}

/** Only a filter or another order needs the records of all deliveries. */
async function findPage(
  reader: Snapshot,
  policy: Policy,
  request: ApiRequest<unknown, PageQuery>,
  statuses: readonly string[],
): Promise<ListReply<{ readonly id: number }>> {
  const { query, url } = request;
  const isPlain = statuses.length === 0 && !query.q && !query.sort;
  const newest = isPlain && (await newestDeliveries(reader, policy, query.page * query.page_size));
  if (newest) {
    const body = pageOf(newest.ids, query).map((id) => ({ id }));
    return pagedReply(url, query, { total: newest.total, body });
  }
  const summaries: ReturnType<typeof summaryOf>[] = [];
  for await (const delivery of scanDeliveries(reader, policy)) {
    const summary = summaryOf(delivery);
    const isWanted = statuses.length === 0 || statuses.includes(summary.status.toLowerCase());
    if (isWanted) summaries.push(summary);
  }
  const fields = ["id", "status", "event_type", "trigger", "start_time", "end_time"] as const;
  summaries.sort((a, b) => b.id - a.id);
  return listReply(request, summaries, fields);
}

function apiExecution(delivery: Delivery, payload: string, policy: Policy): ApiWebhookExecution {
  const { event_type, ...summary } = summaryOf(delivery);
  const { address, attempts } = delivery;
  const count = (status: string): number => (taskStatusOf(delivery) === status ? 1 : 0);
  return {
    ...summary,
    vendor_type: webhookFormats[delivery.format].type === "slack" ? "SLACK" : "WEBHOOK",
    vendor_id: policy.id,
    status_message: delivery.message,
    metrics: {
      task_count: 1,
      success_task_count: count("Success"),
      error_task_count: count("Error"),
      pending_task_count: count("Pending"),
      running_task_count: count("Running"),
      stopped_task_count: count("Stopped"),
    },
    extra_attrs: { event_type, payload, address, attempts },
  };
}

function taskStatusOf({ status, attempts }: Delivery): string {
  return status === "Pending" && attempts > 0 ? "Running" : status;
}

function apiTask(delivery: Delivery): ApiWebhookTask {
  const { id, start_time, end_time } = summaryOf(delivery);
  return {
    id,
    execution_id: id,
    status: taskStatusOf(delivery),
    status_message: delivery.message,
    run_count: delivery.attempts,
    creation_time: start_time,
    update_time: isoTime(delivery.updatedMs),
    start_time,
    ...(end_time !== undefined && { end_time }),
  };
}

function apiJob(delivery: Delivery, payload: string, policy: Policy): ApiWebhookJob {
  const { id, status, event_type, start_time } = summaryOf(delivery);
  return {
    id,
    policy_id: policy.id,
    event_type,
    notify_type: webhookFormats[delivery.format].type,
    status,
    job_detail: payload,
    creation_time: start_time,
    update_time: isoTime(delivery.updatedMs),
  };
}
