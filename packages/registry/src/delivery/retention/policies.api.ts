// Harbor's routes for retention policies: /api/v2.0/retentions.

import { err, ok, type Result } from "@sampan/env";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  authorize,
  type Context,
  commitFailed,
  failed,
  read,
  reply,
  requestActor,
  route,
  viaRoute,
  withWarnings,
} from "../../access/index.ts";
import {
  type ApiRetentionMetadata,
  type ApiRetentionPolicy,
  type ApiSavedRetention,
  type CommitFailure,
  isoTime,
  jobSchedules,
  pathParams,
  retentionMetadataSchema,
  retentionPolicySchema,
  retentionTemplates,
  savedRetentionSchema,
  withStoredVersions,
} from "../../base/index.ts";
import type { OpenLocalRepository } from "../../content/index.ts";
import { withEmptied } from "./emptied.api.ts";
import {
  deletePolicy,
  type PolicyChange,
  policyNotFound,
  type RetentionFailure,
  savePolicy,
} from "./policies.ts";
import {
  apiRules,
  type Policy,
  type PolicyFields,
  repositoryDecorations,
  tagDecorations,
} from "./policy.core.ts";
import { findPolicy, vendorOf } from "./records.store.ts";
import { listReplicaWarnings } from "./replica-warnings.ts";
import { bindLabels } from "./rule-labels.store.ts";
import { whyNotToSave } from "./rule-problems.store.ts";
import { parseRules, withStoredFields } from "./rules.api.ts";

const all = "/api/v2.0/retentions";
export const policyPath = `${all}/:policy`;

export const policyParams = pathParams({ policy: { type: "integer" } });
export type PolicyParams = XStatic<typeof policyParams>;

interface Deps {
  readonly localRepository: OpenLocalRepository;
}

type Action = "create" | "read" | "update" | "delete" | "list";

export const accessTo = (action: Action) => ({ ofProject: `tag-retention:${action}` }) as const;

/** The access and the handler of a route whose path names a policy, which decides the project. */
export function withPolicy<Request extends ApiRequest<PolicyParams>, Given = unknown, Body = never>(
  action: Action,
  handle: (
    context: Context,
    request: Request,
    policy: Policy,
    deps: Given,
  ) => Promise<ApiReply<Body>>,
) {
  return {
    access: accessTo(action),
    async handle(context: Context, request: Request, deps: Given): Promise<ApiReply<Body>> {
      const id = request.params.policy;
      const policy = await read(context, (reader) => findPolicy(reader, id));
      const denial = await denialOf(context, request, { action, projectId: policy?.projectId });
      if (denial !== null) return denial;
      return policy === null
        ? retentionFailed(policyNotFound(id))
        : handle(context, request, policy, deps);
    },
  };
}

/** Without a project, it only requires a login. */
async function denialOf(
  context: Context,
  { identity }: ApiRequest,
  { action, projectId }: { readonly action: Action; readonly projectId: number | undefined },
): Promise<ApiReply | null> {
  const access = projectId === undefined ? "user" : { project: accessTo(action).ofProject };
  const asked = { identity, project: projectId ?? 0, isName: false };
  const allowed = await authorize(context, access, asked);
  return allowed.ok ? null : allowed.error;
}

const audit: Audit = { resource: "retention-policy", state: viaRoute("getRetention") };

export const policyRoutes = [
  route({
    // The spelling is Harbor's.
    operation: "getRentenitionMetadata",
    method: "GET",
    path: `${all}/metadatas`,
    access: "user",
    schema: { reply: retentionMetadataSchema },
    handle: async () => reply<ApiRetentionMetadata>(200, describeRules()),
  }),
  route({
    operation: "createRetention",
    method: "POST",
    path: all,
    access: accessTo("create"),
    audit: "retention-policy",
    schema: { body: retentionPolicySchema, reply: savedRetentionSchema },
    async handle(context, request, deps: Deps) {
      const projectId = request.body.scope?.ref;
      const denial = await denialOf(context, request, { action: "create", projectId });
      if (denial !== null) return denial;
      if (projectId === undefined) return failed("bad-request", "scope.ref must be a project's id");
      const fields = fieldsOf(request.body, "artifact");
      if (!fields.ok) return retentionFailed(fields.error);
      const saved = await save(context, request, { ...fields.value, id: null, projectId });
      if (!saved.ok) return retentionFailed(saved.error);
      const created = { status: 201, headers: { Location: `${all}/${saved.value}` }, body: null };
      return warnOfEffects(context, { ...deps, id: saved.value, request }, created);
    },
  }),
  route({
    operation: "getRetention",
    method: "GET",
    path: policyPath,
    schema: { params: policyParams, reply: retentionPolicySchema },
    ...withPolicy("read", get),
  }),
  route({
    operation: "updateRetention",
    method: "PUT",
    path: policyPath,
    audit,
    schema: { params: policyParams, body: retentionPolicySchema, reply: savedRetentionSchema },
    ...withPolicy("update", update),
  }),
  route({
    operation: "deleteRetention",
    method: "DELETE",
    path: policyPath,
    audit,
    schema: { params: policyParams },
    ...withPolicy("delete", remove),
  }),
];

/** Harbor's portal looks up its translations by these texts. */
const listedTemplates = [
  ["latestPushedK", "the most recently pushed # artifacts"],
  ["latestPulledN", "the most recently pulled # artifacts"],
  ["nDaysSinceLastPush", "pushed within the last # days"],
  ["nDaysSinceLastPull", "pulled within the last # days"],
  ["always", "always"],
] as const;

function describeRules(): ApiRetentionMetadata {
  const templates = listedTemplates.map(([template, text]) => {
    const unit = retentionTemplates[template];
    const params = unit === null ? [] : [{ type: "int", unit, required: true }];
    return { rule_template: template, display_text: text, action: "retain", params };
  });
  const kind = "doublestar";
  return {
    templates,
    scope_selectors: [
      { display_text: "Repositories", kind, decorations: [...repositoryDecorations] },
    ],
    tag_selectors: [{ display_text: "Tags", kind, decorations: [...tagDecorations] }],
  };
}

async function get(
  context: Context,
  _request: ApiRequest<PolicyParams>,
  policy: Policy,
): Promise<ApiReply<ApiRetentionPolicy>> {
  const { id, rules, cron, projectId, unit } = policy;
  const schedule = await read(context, (reader) => jobSchedules.get(reader, vendorOf(id)));
  const next = schedule === null ? {} : { next_scheduled_time: isoTime(schedule.nextMs) };
  const body: ApiRetentionPolicy = {
    id,
    algorithm: "or",
    rules: apiRules(rules),
    trigger: { kind: "Schedule", settings: { cron, ...next } },
    scope: { level: "project", ref: projectId },
    unit,
  };
  return reply(200, body);
}

async function update(
  context: Context,
  request: ApiRequest<PolicyParams, unknown, ApiRetentionPolicy>,
  { id, projectId, unit, rules: stored }: Policy,
  deps: Deps,
): Promise<ApiReply<ApiSavedRetention>> {
  if ((request.body.scope?.ref ?? projectId) !== projectId) {
    return failed("bad-request", `scope.ref must be ${projectId}: a policy stays in its project`);
  }
  const rules = withStoredFields(request.body.rules ?? [], stored);
  if (!rules.ok) return retentionFailed(rules.error);
  const complete = withStoredVersions(rules.value, apiRules(stored));
  const fields = fieldsOf({ ...request.body, rules: complete }, unit);
  if (!fields.ok) return retentionFailed(fields.error);
  const saved = await save(context, request, { ...fields.value, id, projectId });
  if (!saved.ok) return retentionFailed(saved.error);
  return warnOfEffects(context, { ...deps, id, request }, reply(200, null));
}

async function warnOfEffects(
  context: Context,
  { localRepository, id, request }: Deps & { readonly id: number; readonly request: ApiRequest },
  saved: ApiReply,
): Promise<ApiReply<ApiSavedRetention>> {
  const { findEmptied } = await import("./emptied.ts");
  const { env, store } = context;
  const { actor } = requestActor(context, request.identity);
  const warnings = await read(context, (reader) => listReplicaWarnings(reader, id));
  const warned = withWarnings(saved, warnings, "retention");
  return withEmptied(
    request,
    warned,
    await findEmptied(env, { store, localRepository, actor }, id),
  );
}

async function save(
  context: Context,
  { identity }: ApiRequest,
  change: PolicyChange,
): ReturnType<typeof savePolicy> {
  const message = await read(context, (reader) => whyNotToSave(reader, change));
  if (message !== null) return err({ code: "bad-request", message });
  const rules = await read(context, (reader) => bindLabels(reader, change));
  if (!rules.ok) return err({ code: "bad-request", message: rules.error });
  return savePolicy(
    context.store,
    { ...change, rules: rules.value },
    requestActor(context, identity),
  );
}

async function remove(context: Context, request: ApiRequest<PolicyParams>, { id }: Policy) {
  const removed = await deletePolicy(context.store, id, requestActor(context, request.identity));
  return removed.ok ? reply(200, null) : retentionFailed(removed.error);
}

function fieldsOf(
  { algorithm, scope, trigger, rules, unit }: ApiRetentionPolicy,
  defaultUnit: Policy["unit"],
): Result<PolicyFields, RetentionFailure> {
  const invalid = (message: string) => err({ code: "bad-request" as const, message });
  if ((algorithm || "or").toLowerCase() !== "or") return invalid("algorithm must be or");
  if ((scope?.level || "project") !== "project") return invalid("scope.level must be project");
  const given = trigger?.settings?.cron ?? "";
  const cron = given.trim() && given;
  if (trigger?.kind !== "Schedule" && (trigger?.kind || cron)) {
    return invalid("trigger.kind must be Schedule; with an empty cron it runs only on request");
  }
  const parsed = parseRules(rules ?? []);
  return parsed.ok ? ok({ rules: parsed.value, unit: unit ?? defaultUnit, cron }) : parsed;
}

export function retentionFailed(failure: RetentionFailure | CommitFailure): ApiReply {
  return "message" in failure ? failed(failure.code, failure.message) : commitFailed(failure);
}
