// The routes of replication policies: Harbor's five, and Sampan's status and dry run.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  type Context,
  comparatorOf,
  containsIgnoringCase,
  type Filtered,
  failed,
  matcherOf,
  pagedReply,
  pageOf,
  pageQuery,
  parseFilter,
  read,
  reply,
  requestActor,
  route,
  viaRoute,
  withWarnings,
} from "../../../access/index.ts";
import {
  type ApiReplicationPolicy,
  type ApiReplicationPolicyRequest,
  arrayOf,
  findProject,
  replicationIdSchema as idSchema,
  ignoreUnreadable,
  parseProjectName,
  platformsNotice,
  replicationDryRunSchema,
  replicationPolicyRequestSchema,
  replicationPolicySchema,
  replicationStatusSchema,
} from "../../../base/index.ts";
import { findRemoteRegistry } from "../../registries/remote-registries.store.ts";
import type { Replication } from "../replication.ts";
import { apiDryRun, apiPolicy, apiStatus, replicationFailed } from "../replies.api.ts";
import { findFiltersProblem } from "./filter-problems.store.ts";
import type { Policy, PolicyFields } from "./policy.core.ts";
import { parsePolicyRequest, policyWarnings } from "./policy-request.api.ts";

const base = "/api/v2.0/replication/policies";
const one = `${base}/:policy`;

const params = { type: "object", required: ["policy"], properties: { policy: idSchema } } as const;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { ...pageQuery, name: { type: "string", maxLength: 255 } },
} as const;

const statusQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    page: pageQuery.page,
    page_size: pageQuery.page_size,
    sort: pageQuery.sort,
    name: listQuery.properties.name,
    policy_id: idSchema,
  },
} as const;

const audit: Audit = { resource: "replication-policy", state: viaRoute("getReplicationPolicy") };

export const policyRoutes = [
  route({
    operation: "listReplicationPolicies",
    method: "GET",
    path: base,
    access: { system: "replication-policy:list" },
    schema: { query: listQuery, reply: arrayOf(replicationPolicySchema) },
    async handle(context, request, replication: Replication) {
      const { query } = request;
      const filter = parseFilter(query.q, filterFields);
      if (!filter.ok) return failed("bad-request", filter.error);
      const isMatch = matcherOf(filter.value);
      const found = (await replication.listPolicies())
        .filter(({ name }) => containsIgnoringCase(name, query.name ?? ""))
        .filter((policy) => isMatch(filteredOf(policy)))
        .sort(comparatorOf(query.sort, sortFields, "id"));
      const body = await Promise.all(
        pageOf(found, query).map((policy) => describe(context, request, policy)),
      );
      return pagedReply(request.url, query, { total: found.length, body });
    },
  }),
  route({
    operation: "createReplicationPolicy",
    method: "POST",
    path: base,
    access: { system: "replication-policy:create" },
    audit: "replication-policy",
    schema: { body: replicationPolicyRequestSchema },
    async handle(context, { body, headers, identity }, replication: Replication) {
      const checked = await checkRequest(context, { body, headers }, null);
      if (!checked.ok) return checked.error;
      const { fields, warnings } = checked.value;
      const created = await replication.createPolicy(fields, requestActor(context, identity));
      if (!created.ok) return replicationFailed(created.error);
      const location = { Location: `${base}/${created.value.id}` };
      return withNotice(
        withWarnings({ status: 201, headers: location, body: null }, warnings),
        fields,
      );
    },
  }),
  route({
    operation: "getReplicationPolicy",
    method: "GET",
    path: one,
    access: { system: "replication-policy:read" },
    schema: { params, reply: replicationPolicySchema },
    async handle(context, request, replication: Replication) {
      const policy = await replication.findPolicy(request.params.policy);
      if (policy === null) return policyUnknown(request.params.policy);
      return reply(200, await describe(context, request, policy));
    },
  }),
  route({
    operation: "updateReplicationPolicy",
    method: "PUT",
    path: one,
    access: { system: "replication-policy:update" },
    audit,
    schema: { params, body: replicationPolicyRequestSchema },
    async handle(context, request, replication: Replication) {
      const id = request.params.policy;
      const before = await replication.findPolicy(id);
      if (before === null) return policyUnknown(id);
      const checked = await checkRequest(context, request, before);
      if (!checked.ok) return checked.error;
      const { fields, warnings } = checked.value;
      const by = requestActor(context, request.identity);
      const updated = await replication.updatePolicy(id, fields, by);
      return updated.ok
        ? withNotice(withWarnings(reply(200, null), warnings), fields)
        : replicationFailed(updated.error);
    },
  }),
  route({
    operation: "deleteReplicationPolicy",
    method: "DELETE",
    path: one,
    access: { system: "replication-policy:delete" },
    audit,
    schema: { params },
    async handle(context, request, replication: Replication) {
      const by = requestActor(context, request.identity);
      const deleted = await replication.deletePolicy(request.params.policy, by);
      return deleted.ok ? reply(200, null) : replicationFailed(deleted.error);
    },
  }),
  route({
    operation: "sampanDryRunReplication",
    method: "POST",
    path: `${one}/dry-run`,
    access: { system: "replication:create" },
    audit: null,
    evenReadOnly: true,
    schema: { params, reply: replicationDryRunSchema },
    async handle(_context, request, replication: Replication) {
      const result = await replication.dryRun(request.params.policy);
      return result.ok ? reply(200, apiDryRun(result.value)) : replicationFailed(result.error);
    },
  }),
  route({
    operation: "sampanListReplicationStatus",
    method: "GET",
    path: "/api/v2.0/replication/status",
    access: { system: "replication:list" },
    schema: { query: statusQuery, reply: arrayOf(replicationStatusSchema) },
    async handle(_context, { query, url }, replication: Replication) {
      const policies = await replication.listPolicies();
      const found = policies
        .filter(({ id }) => id === (query.policy_id ?? id))
        .filter(({ name }) => containsIgnoringCase(name, query.name ?? ""))
        .sort(comparatorOf(query.sort, sortFields, "id"));
      const statuses = await Promise.all(
        pageOf(found, query).map(({ id }) => replication.status(id)),
      );
      const body = statuses.filter((status) => status !== null).map(apiStatus);
      return pagedReply(url, query, { total: found.length, body });
    },
  }),
];

const sortFields = {
  id: (policy: Policy) => policy.id,
  name: (policy: Policy) => policy.name,
  description: (policy: Policy) => policy.description,
  speed: (policy: Policy) => policy.speed,
  creation_time: (policy: Policy) => policy.createdMs,
  update_time: (policy: Policy) => policy.updatedMs,
};

const filterFields = [
  ...Object.keys(sortFields),
  "creator",
  "enabled",
  "src_registry_id",
  "dest_registry_id",
  "dest_namespace",
];

function filteredOf(policy: Policy): Filtered {
  const { id, name, description, creator, enabled, direction, registryId } = policy;
  return {
    id,
    name,
    description,
    creator,
    enabled,
    src_registry_id: direction === "pull" ? registryId : 0,
    dest_registry_id: direction === "push" ? registryId : 0,
    speed: policy.speed,
    dest_namespace: policy.destNamespace,
    creation_time: policy.createdMs,
    update_time: policy.updatedMs,
  };
}

async function describe(
  context: Context,
  { headers }: ApiRequest,
  policy: Policy,
): Promise<ApiReplicationPolicy> {
  const remote = await read(context, (reader) =>
    findRemoteRegistry(reader, policy.registryId).catch(ignoreUnreadable),
  );
  return apiPolicy(policy, remote, context.originOf(headers));
}

const policyUnknown = (id: number) => failed("not-found", `replication policy ${id} not found`);

async function checkRequest(
  context: Context,
  { body, headers }: Pick<ApiRequest, "headers"> & { readonly body: ApiReplicationPolicyRequest },
  before: Policy | null,
): Promise<Result<{ fields: PolicyFields; warnings: (string | false)[] }, ApiReply>> {
  const sourceId = body.src_registry?.id;
  const source = sourceId ? await read(context, (at) => findRemoteRegistry(at, sourceId)) : null;
  const fields = parsePolicyRequest(body, before);
  if (!fields.ok) return err(failed("bad-request", fields.error));
  const { direction, filters, destNamespace, enabled } = fields.value;
  // A stored policy with a wrong pattern can still be disabled.
  if (enabled || !isDeepStrictEqual(before?.filters, filters)) {
    const url = source?.url ?? context.originOf(headers);
    const problem = await read(context, (at) => findFiltersProblem(at, fields.value, url));
    if (problem !== null) return err(failed("bad-request", problem));
  }
  // The artifacts may have labels that this type cannot list, and would then all be copied.
  const excludes = filters.some((it) => it.type === "label" && it.decoration === "excludes");
  if (excludes && source !== null && source.type !== "harbor") {
    const cause = `registry ${source.name} has the type ${source.type}`;
    return err(failed("bad-request", `excluding a label needs a source of type harbor; ${cause}`));
  }
  const warnings = policyWarnings(fields.value, source?.type ?? "harbor");
  const name = parseProjectName(destNamespace.split("/")[0] ?? "");
  if (direction === "pull" && name !== null) {
    const project = await read(context, (reader) => findProject(reader, name));
    if (project?.registryId !== undefined || project?.virtualOf !== undefined) {
      const kind = project.virtualOf ? "virtual" : "a proxy cache";
      const cause = `project ${name} is ${kind} and accepts no pushes`;
      const problem = `${cause}; choose another destination namespace`;
      // The project may be newer than the policy, which can then still be disabled, exported and applied.
      if (enabled) return err(failed("bad-request", problem));
      warnings.push(problem);
    }
  }
  return ok({ fields: fields.value, warnings });
}

function withNotice(saved: ApiReply, { platforms = [] }: PolicyFields): ApiReply {
  return withWarnings(saved, [platforms.length > 0 && platformsNotice], "platforms");
}
