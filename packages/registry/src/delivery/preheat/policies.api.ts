// Harbor's routes for the preheat policies of a project.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  actorOf,
  type Context,
  failed,
  projectIn,
  projectParams,
  read,
  reply,
  requestActor,
  route,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiPreheatPolicy,
  type ApiPreheatPolicyRequest,
  arrayOf,
  isoTime,
  preheatPolicyRequestSchema,
  preheatPolicySchema,
  storesNothing,
} from "../../base/index.ts";
import { findRuleProblem, hasSameSelectors } from "../../content/index.ts";
import { type Instance, nameProblem } from "./instance.core.ts";
import type { PreheatDeps } from "./open-provider.ts";
import { deletePolicy, savePolicy } from "./policies.ts";
import { type Policy, parseSettings, selectorsOf } from "./policy.core.ts";
import { listInstances, listPolicies } from "./records.store.ts";
import { listQuery, listReply, replyTo } from "./replies.api.ts";
import { runPolicy } from "./triggers.job.ts";

const base = "/api/v2.0/projects/:project/preheat/policies";
export const policyPath = `${base}/:policy`;

export const policyParams = {
  type: "object",
  required: ["project", "policy"],
  properties: { ...projectParams.properties, policy: { type: "string", maxLength: 255 } },
} as const;
export type PolicyParams = XStatic<typeof policyParams>;
type SettingsRequest<P = unknown> = ApiRequest<P, unknown, ApiPreheatPolicyRequest>;

const audit: Audit = { resource: "preheat-policy", state: viaRoute("GetPolicy") };

export const policyRoutes = [
  route({
    operation: "ListPolicies",
    method: "GET",
    path: base,
    access: { project: "preheat-policy:list" },
    schema: { params: projectParams, query: listQuery, reply: arrayOf(preheatPolicySchema) },
    async handle(context, request) {
      const [policies, instances] = await read(context, (reader) =>
        Promise.all([
          listPolicies(reader, projectIn(request).id, { skipsDamaged: true }),
          listInstances(reader),
        ]),
      );
      const items = policies.map((policy) => apiPolicy(policy, instances));
      const fields = [
        "id",
        "name",
        "provider_id",
        "enabled",
        "creation_time",
        "update_time",
      ] as const;
      return listReply(request, items, fields);
    },
  }),
  route({
    operation: "CreatePolicy",
    method: "POST",
    path: base,
    access: { project: "preheat-policy:create" },
    audit: "preheat-policy",
    schema: { params: projectParams, body: preheatPolicyRequestSchema },
    handle: (context, request) => save(context, request, null),
  }),
  route({
    operation: "GetPolicy",
    method: "GET",
    path: policyPath,
    access: { project: "preheat-policy:read" },
    schema: { params: policyParams, reply: preheatPolicySchema },
    async handle(context, request) {
      const found = await policyIn(context, request);
      if (!found.ok) return found.error;
      return reply(200, apiPolicy(found.value, await read(context, listInstances)));
    },
  }),
  route({
    operation: "UpdatePolicy",
    method: "PUT",
    path: policyPath,
    access: { project: "preheat-policy:update" },
    audit,
    schema: { params: policyParams, body: preheatPolicyRequestSchema },
    async handle(context, request) {
      const found = await policyIn(context, request);
      return found.ok ? save(context, request, found.value) : found.error;
    },
  }),
  route({
    operation: "ManualPreheat",
    method: "POST",
    path: policyPath,
    // Harbor has no separate permission to run a policy, and ignores the body.
    access: { project: "preheat-policy:read" },
    audit,
    record: { operation: "GetPolicy" },
    schema: { params: policyParams },
    async handle(context, request, deps: PreheatDeps) {
      const found = await policyIn(context, request);
      if (!found.ok) return found.error;
      const started = await runPolicy(
        { ...deps, store: context.store },
        found.value,
        actorOf(request.identity),
      );
      if (!started.ok) return replyTo(started);
      context.jobs.wake();
      return replyTo(started, `${locationOf(found.value)}/executions/${started.value.id}`);
    },
  }),
  route({
    operation: "DeletePolicy",
    method: "DELETE",
    path: policyPath,
    access: { project: "preheat-policy:delete" },
    audit,
    schema: { params: policyParams },
    async handle(context, request) {
      const found = await policyIn(context, request);
      if (!found.ok) return found.error;
      const by = requestActor(context, request.identity);
      const deleted = await deletePolicy(context.store, found.value, by);
      context.jobs.wake();
      return replyTo(deleted);
    },
  }),
];

function apiPolicy(policy: Policy, instances: readonly Instance[]): ApiPreheatPolicy {
  const { id, name, description, enabled, texts } = policy;
  return {
    id,
    name,
    description,
    project_id: policy.projectId,
    provider_id: policy.instanceId,
    provider_name: instances.find((each) => each.id === policy.instanceId)?.name ?? "",
    filters: texts.filters,
    trigger: texts.trigger,
    extra_attrs: texts.extraAttrs,
    enabled,
    creation_time: isoTime(policy.createdMs),
    update_time: isoTime(policy.updatedMs),
  };
}

const locationOf = ({ project, name }: Pick<Policy, "project" | "name">): string =>
  `${base.replace(":project", project)}/${name}`;

export async function policyIn(
  context: Context,
  request: ApiRequest<PolicyParams>,
): Promise<Result<Policy, ApiReply>> {
  const { policy } = request.params;
  const all = await read(context, (reader) =>
    listPolicies(reader, projectIn(request).id, { skipsDamaged: true }),
  );
  const found = all.find(({ name }) => name === policy);
  return found ? ok(found) : err(failed("not-found", `preheat policy ${policy} not found`));
}

async function save(context: Context, request: SettingsRequest, before: Policy | null) {
  const { name = "", description = "", filters = "", trigger = "", ...body } = request.body;
  const problem = storesNothing(projectIn(request)) ?? nameProblem(name);
  if (problem !== null) return failed("bad-request", problem);
  const settings = parseSettings({ filters, trigger, extraAttrs: body.extra_attrs ?? "" });
  if (!settings.ok) return failed("bad-request", settings.error);
  const own = { name, description, instanceId: body.provider_id ?? 0 };
  const fields = { ...settings.value, ...own, enabled: body.enabled === true };
  const { id: projectId, name: project } = projectIn(request);
  const selectors = selectorsOf(fields.selection);
  // A stored policy with a wrong pattern can still be disabled.
  if (fields.enabled || !before || !hasSameSelectors(selectorsOf(before.selection), selectors)) {
    const wrong = await read(context, (reader) => findRuleProblem(reader, project, selectors));
    if (wrong !== null) return failed("bad-request", wrong);
  }
  const id = before?.id ?? null;
  const by = requestActor(context, request.identity);
  const saved = await savePolicy(context.store, { id, project, projectId, fields }, by);
  return replyTo(saved, id === null ? locationOf({ project, name }) : undefined);
}
