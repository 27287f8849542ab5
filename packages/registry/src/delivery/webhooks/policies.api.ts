// Harbor's routes for the webhook policies of a project.

import { err, type Result } from "@sampan/env";
import type { Reader, Snapshot } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  type Context,
  commitFailed,
  failed,
  pagedReply,
  projectIn,
  projectParams,
  read,
  reply,
  requestActor,
  route,
  sealSecret,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiWebhookEvents,
  type ApiWebhookLastTrigger,
  type ApiWebhookPolicy,
  type ApiWebhookPolicyRequest,
  type ApiWebhookTarget,
  allowHint,
  arrayOf,
  type IsWithin,
  isoTime,
  mayBeReachable,
  pathParams,
  type Sent,
  webhookEventsSchema,
  webhookEventTypes,
  webhookFormats,
  webhookLastTriggerSchema,
  webhookNotifyTypes,
  webhookPayloadFormats,
  webhookPolicyRequestSchema,
  webhookPolicySchema,
} from "../../base/index.ts";
import { listQuery, replyTo, selectPage } from "../preheat/replies.api.ts";
import { hideAddress, revealAddress } from "./hidden-addresses.ts";
import { deletePolicy, findPolicy, listPolicies, savePolicy } from "./policies.store.ts";
import {
  type Policy,
  sealedFor,
  systemScope,
  type Target,
  type TargetFields,
} from "./policy.core.ts";
import { parsePolicy } from "./policy-request.api.ts";
import { readQueue } from "./queues.store.ts";

export interface WebhookDeps {
  readonly mayReach: IsWithin;
  /** Wakes the sender. */
  readonly wake: () => void;
}

export const webhookPath = "/api/v2.0/projects/:project/webhook";
export const systemWebhookPath = "/api/v2.0/system/webhook";
export const policyPath = `${webhookPath}/policies/:policy`;

export const policyParams = pathParams({
  ...projectParams.properties,
  policy: { type: "integer" },
});

/** A list can be filtered and sorted by these. */
const listedFields = [
  "id",
  "name",
  "description",
  "creator",
  "enabled",
  "creation_time",
  "update_time",
] as const;

export const audit: Audit = {
  resource: "webhook-policy",
  state: viaRoute("GetWebhookPolicyOfProject"),
};

export const policyRoutes = [
  route({
    operation: "ListWebhookPoliciesOfProject",
    method: "GET",
    path: `${webhookPath}/policies`,
    access: { project: "notification-policy:list" },
    schema: { params: projectParams, query: listQuery, reply: arrayOf(webhookPolicySchema) },
    handle: (context, request) =>
      read(context, async (reader) => {
        const policies = (await listPolicies(reader, scopeOf(request))).reverse();
        const listed = policies.map((policy) => ({ ...listedFieldsOf(policy), policy }));
        const page = selectPage(request.query, listed, listedFields);
        if (!page.ok) return page.error;
        const { items, total } = page.value;
        const body = await Promise.all(
          items.map(({ policy }) => apiPolicy(context, reader, policy)),
        );
        return pagedReply<ApiWebhookPolicy>(request.url, request.query, { total, body });
      }),
  }),
  route({
    operation: "CreateWebhookPolicyOfProject",
    method: "POST",
    path: `${webhookPath}/policies`,
    access: { project: "notification-policy:create" },
    audit: "webhook-policy",
    schema: { params: projectParams, body: webhookPolicyRequestSchema },
    handle: save,
  }),
  route({
    operation: "GetWebhookPolicyOfProject",
    method: "GET",
    path: policyPath,
    access: { project: "notification-policy:read" },
    schema: { params: policyParams, reply: webhookPolicySchema },
    handle: (context, request) =>
      withPolicy(context, request, async (reader, policy) =>
        reply(200, await apiPolicy(context, reader, policy)),
      ),
  }),
  route({
    operation: "UpdateWebhookPolicyOfProject",
    method: "PUT",
    path: policyPath,
    access: { project: "notification-policy:update" },
    audit,
    schema: { params: policyParams, body: webhookPolicyRequestSchema },
    handle: save,
  }),
  route({
    operation: "DeleteWebhookPolicyOfProject",
    method: "DELETE",
    path: policyPath,
    access: { project: "notification-policy:delete" },
    audit,
    schema: { params: policyParams },
    handle: (context, request, { wake }: WebhookDeps) =>
      withPolicy(context, request, async (_, policy) => {
        const by = requestActor(context, request.identity);
        return replyTo(await deletePolicy(context.store, policy, by).finally(wake));
      }),
  }),
  route({
    operation: "LastTrigger",
    method: "GET",
    path: `${webhookPath}/lasttrigger`,
    access: { project: "notification-policy:read" },
    schema: { params: projectParams, reply: arrayOf(webhookLastTriggerSchema) },
    handle: async (context, request) =>
      reply(200, await read(context, (reader) => lastTriggers(reader, projectIn(request).id))),
  }),
  route({
    operation: "GetSupportedEventTypes",
    method: "GET",
    path: `${webhookPath}/events`,
    access: { project: "notification-policy:read" },
    schema: { params: projectParams, reply: webhookEventsSchema },
    handle: async () =>
      reply<Sent<ApiWebhookEvents>>(200, {
        event_type: webhookEventTypes,
        notify_type: webhookNotifyTypes,
        payload_formats: [{ notify_type: "http", formats: webhookPayloadFormats }],
      }),
  }),
];

/** The routes of the system's webhooks have no project. */
const scopeOf = ({ project }: Pick<ApiRequest, "project">): number => project?.id ?? systemScope;

/** Answers 404 unless the policy belongs to the request's project. */
export function withPolicy<Body = never>(
  context: Context,
  request: Pick<ApiRequest<{ readonly policy: number }>, "project" | "params">,
  answer: (reader: Snapshot, policy: Policy) => Promise<ApiReply<Body>>,
): Promise<ApiReply<Body>> {
  const id = request.params.policy;
  return read(context, async (reader) => {
    const policy = await findPolicy(reader, { id, projectId: scopeOf(request) });
    if (policy === null) return failed("not-found", `webhook policy ${id} not found`);
    return await answer(reader, policy);
  });
}

async function apiTarget(
  { store }: Context,
  reader: Reader,
  stored: Target,
): Promise<ApiWebhookTarget> {
  const target = (await revealAddress(store, stored)) ?? stored;
  const { tail, progress, backlog } = await readQueue(reader, target.id);
  const { sentAddress: address = target.address, format } = target;
  return {
    ...(format === "Slack" ? { type: "slack" } : webhookFormats[format]),
    address,
    skip_cert_verify: target.skipCertVerify,
    has_auth_header: target.authHeader !== "",
    has_secret: target.secret !== "",
    backlog,
    dropped: tail.dropped,
    ...(progress.error !== "" && { last_error: progress.error }),
  };
}

function listedFieldsOf(policy: Policy): Pick<ApiWebhookPolicy, (typeof listedFields)[number]> {
  const { id, name, description, creator, enabled } = policy;
  const times = {
    creation_time: isoTime(policy.createdMs),
    update_time: isoTime(policy.updatedMs),
  };
  return { id, name, description, creator, ...times, enabled };
}

async function apiPolicy(
  context: Context,
  reader: Reader,
  policy: Policy,
): Promise<ApiWebhookPolicy> {
  return {
    ...listedFieldsOf(policy),
    project_id: policy.projectId,
    targets: await Promise.all(policy.targets.map((target) => apiTarget(context, reader, target))),
    event_types: [...policy.eventTypes],
  };
}

async function lastTriggers(reader: Reader, projectId: number): Promise<ApiWebhookLastTrigger[]> {
  const triggers: ApiWebhookLastTrigger[] = [];
  for (const policy of await listPolicies(reader, projectId)) {
    const queues = await Promise.all(policy.targets.map(({ id }) => readQueue(reader, id)));
    for (const type of policy.eventTypes) {
      const lastMs = Math.max(...queues.map(({ tail }) => tail.triggeredMs[type] ?? 0));
      triggers.push({
        policy_name: policy.name,
        event_type: type,
        enabled: policy.enabled,
        creation_time: isoTime(policy.createdMs),
        ...(lastMs > 0 && { last_trigger_time: isoTime(lastMs) }),
      });
    }
  }
  return triggers;
}

async function save(
  context: Context,
  request: ApiRequest<
    { readonly project?: string; readonly policy?: number },
    unknown,
    ApiWebhookPolicyRequest
  >,
  { mayReach, wake }: WebhookDeps,
): Promise<ApiReply> {
  const parsed = parsePolicy(request.body, request.project === null);
  if (!parsed.ok) return failed("bad-request", parsed.error);
  const targets: TargetFields[] = [];
  for (const target of parsed.value.targets) {
    // A policy can still be disabled after the operator has withdrawn its network.
    if (parsed.value.enabled && !mayBeReachable(target.address, mayReach)) {
      const { host } = new URL(target.address);
      return failed("bad-request", `${host} is not a public address; ${allowHint}`);
    }
    const sealed = await sealTarget(context, target);
    if (!sealed.ok) return sealed.error;
    targets.push(sealed.value);
  }
  const [projectId, project] = [scopeOf(request), request.project?.name ?? null];
  const id = request.params.policy ?? null;
  const origin = context.originOf(request.headers);
  const change = { id, project, projectId, origin, fields: { ...parsed.value, targets } };
  const saved = await savePolicy(context.store, change, requestActor(context, request.identity));
  wake();
  return replyTo(saved, saved.ok && id === null ? locationOf(request, saved.value) : undefined);
}

export function locationOf({ project }: ApiRequest, policyId: number): string {
  const base = project === null ? systemWebhookPath : webhookPath.replace(":project", project.name);
  return `${base}/policies/${policyId}`;
}

async function sealTarget(
  { env, store }: Context,
  target: TargetFields,
): Promise<Result<TargetFields, ApiReply>> {
  const sealed = { ...target };
  for (const field of ["authHeader", "secret"] as const) {
    const secret = target[field];
    if (secret === null || secret === "") continue;
    const result = await sealSecret(env, store, { secret, address: sealedFor(target.address) });
    if (!result.ok) return err(commitFailed(result.error));
    sealed[field] = result.value;
  }
  const hidden = await hideAddress(env, store, sealed);
  return hidden.ok ? hidden : err(commitFailed(hidden.error));
}
