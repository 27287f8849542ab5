// The routes of /api/v2.0/labels. The required permission depends on the label's project, which is
// known only from its record, so the handlers authorize the request themselves.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  actorOf,
  authorize,
  type Context,
  commitFailed,
  comparatorOf,
  containsIgnoringCase,
  failed,
  type ListReply,
  matches,
  pagedReply,
  pageOf,
  pageQuery,
  parseFilter,
  read,
  reply,
  route,
  unauthorized,
  viaRoute,
  windowOf,
} from "../../access/index.ts";
import {
  type Action,
  type ApiLabel,
  type ApiLabelRequest,
  arrayOf,
  type CommitFailure,
  isoTime,
  labelRequestSchema,
  labelSchema,
  type Project,
  pathParams,
} from "../../base/index.ts";
import type { Label, LabelFields, LabelProject } from "./labels.store.ts";
import {
  changeLabel,
  createLabel,
  deleteLabel,
  findLabel,
  findLabelToDelete,
  listLabels,
  pageLabels,
} from "./labels.store.ts";

const base = "/api/v2.0/labels";
const one = `${base}/:label`;

const labelParams = pathParams({ label: { type: "integer" } });
type Params = XStatic<typeof labelParams>;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...pageQuery,
    scope: { type: "string", maxLength: 8 },
    project_id: { type: "integer" },
    name: { type: "string", maxLength: 128 },
  },
} as const;
type ListQuery = XStatic<typeof listQuery>;

const audit: Audit = { resource: "label", state: viaRoute("GetLabelByID") };

export const labelRoutes = [
  route({
    operation: "ListLabels",
    method: "GET",
    path: base,
    access: "anyone",
    schema: { query: listQuery, reply: arrayOf(labelSchema) },
    handle: list,
  }),
  route({
    operation: "CreateLabel",
    method: "POST",
    path: base,
    access: "user",
    audit: "label",
    schema: { body: labelRequestSchema },
    handle: create,
  }),
  route({
    operation: "GetLabelByID",
    method: "GET",
    path: one,
    access: "anyone",
    schema: { params: labelParams, reply: labelSchema },
    async handle(context, request) {
      const label = await labelAt(context, request, "read");
      return label.ok ? reply(200, apiLabel(label.value)) : label.error;
    },
  }),
  route({
    operation: "UpdateLabel",
    method: "PUT",
    path: one,
    access: "user",
    audit,
    schema: { params: labelParams, body: labelRequestSchema },
    async handle(context, request, deps: LabelDeps) {
      const label = await labelAt(context, request, "update");
      if (!label.ok) return label.error;
      const fields = fieldsOf(request.body);
      if (!fields.ok) return failed("bad-request", fields.error);
      const isRenamed = fields.value.name !== label.value.name;
      const denied = isRenamed ? await denyIfExcluded(context, deps, label.value, "rename") : null;
      if (denied !== null) return denied;
      const change = { id: label.value.id, ...fields.value, ...byOf(context, request) };
      const changed = await changeLabel(context.store, change);
      return changed.ok ? reply(200, null) : labelFailed(changed.error, fields.value.name);
    },
  }),
  route({
    operation: "DeleteLabel",
    method: "DELETE",
    path: one,
    access: "user",
    audit,
    schema: { params: labelParams },
    async handle(context, request, deps: LabelDeps) {
      const label = await labelAt(context, request, "delete");
      if (!label.ok) return label.error;
      const denied = await denyIfExcluded(context, deps, label.value, "delete");
      if (denied !== null) return denied;
      const { id, name } = label.value;
      const removed = await deleteLabel(context.store, { id, ...byOf(context, request) });
      return removed.ok ? reply(200, null) : labelFailed(removed.error, name);
    },
  }),
];

/** Authorizes the action on a project's labels. Returns the project, or null for global labels. */
async function scopeOf(
  context: Context,
  request: ApiRequest,
  asked: { readonly projectId: number; readonly action: Action },
): Promise<Result<LabelProject | null, ApiReply>> {
  const { projectId, action } = asked;
  const access =
    projectId === 0
      ? ({ system: `label:${action}` } as const)
      : ({ project: `label:${action}`, filtered: true } as const);
  const { identity } = request;
  const what = { identity, project: projectId, isName: false };
  const project: Result<Project | null, ApiReply> = await authorize(context, access, what);
  if (!project.ok || project.value === null) return project.ok ? ok(null) : project;
  return ok({ id: project.value.id, name: project.value.name });
}

const sortFields = {
  id: (label: Label) => label.id,
  name: (label: Label) => label.name,
  creation_time: (label: Label) => label.createdMs,
  update_time: (label: Label) => label.updatedMs,
};

const filterFields = [...Object.keys(sortFields), "color", "description", "label_id", "owner_id"];

async function list(
  context: Context,
  request: ApiRequest<unknown, ListQuery>,
): Promise<ListReply<ApiLabel>> {
  const { query } = request;
  const filter = parseFilter(query.q, filterFields);
  if (!filter.ok) return failed("bad-request", filter.error);
  const scope = await listedScope(context, request);
  if (!scope.ok) {
    // As in Harbor, a caller who may list all labels gets an empty list for an unknown project.
    const isEmpty = scope.error.status === 404;
    return isEmpty ? pagedReply(request.url, query, { total: 0, body: [] }) : scope.error;
  }
  if (!query.name && !query.q && !query.sort) {
    const { items, total } = await read(context, (reader) =>
      pageLabels(reader, scope.value, windowOf(query)),
    );
    return pagedReply(request.url, query, { total, body: items.map(apiLabel) });
  }
  const labels = await read(context, (reader) => listLabels(reader, scope.value));
  const found = labels.filter(
    (label) =>
      containsIgnoringCase(label.name, query.name ?? "") &&
      matches(filter.value, {
        id: label.id,
        // harbor-cli offers these two filters. A label has no owner.
        label_id: label.id,
        owner_id: null,
        name: label.name,
        color: label.color,
        description: label.description,
        creation_time: label.createdMs,
        update_time: label.updatedMs,
      }),
  );
  found.sort(comparatorOf(query.sort, sortFields, "id"));
  const body = pageOf(found, query).map(apiLabel);
  return pagedReply(request.url, query, { total: found.length, body });
}

/** Any authenticated caller may list the global labels, because any project can use them. */
async function listedScope(
  context: Context,
  request: ApiRequest<unknown, ListQuery>,
): Promise<Result<LabelProject | null, ApiReply>> {
  const { scope, project_id: projectId = 0 } = request.query;
  if (scope === "g") {
    if (request.identity.type === "anonymous") return err(unauthorized("authentication required"));
    return ok(null);
  }
  if (scope !== "p") return err(failed("bad-request", "scope must be g (global) or p (project)"));
  if (projectId < 1) return err(failed("bad-request", "scope=p requires project_id"));
  return scopeOf(context, request, { projectId, action: "list" });
}

async function create(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiLabelRequest>,
): Promise<ApiReply> {
  const { scope, project_id: given } = request.body;
  if (scope !== "g" && scope !== "p") {
    return failed("bad-request", "scope must be g (global) or p (project)");
  }
  const projectId = scope === "g" ? 0 : (given ?? 0);
  if (scope === "p" && projectId < 1) {
    return failed("bad-request", "a project label requires project_id");
  }
  const project = await scopeOf(context, request, { projectId, action: "create" });
  if (!project.ok) return project.error;
  const fields = fieldsOf(request.body);
  if (!fields.ok) return failed("bad-request", fields.error);
  const by = byOf(context, request);
  const made = await createLabel(context.store, { ...fields.value, project: project.value, ...by });
  if (!made.ok) return labelFailed(made.error, fields.value.name);
  return { status: 201, headers: { Location: `${base}/${made.value.id}` }, body: null };
}

const nameBytesMax = 128;

function fieldsOf(body: ApiLabelRequest): Result<LabelFields, string> {
  const { name = "" } = body;
  if (name === "") return err("the label name must not be empty");
  if (Buffer.byteLength(name) > nameBytesMax)
    return err(`the label name must have at most ${nameBytesMax} bytes`);
  if (/\p{Cc}/u.test(name)) return err("the label name must not contain control characters");
  return ok({ name, description: body.description ?? "", color: body.color ?? "" });
}

function byOf(context: Context, request: ApiRequest) {
  return { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
}

/** Returns the label in the path if the caller may perform the action on it. */
async function labelAt(
  context: Context,
  request: ApiRequest<Params>,
  action: Action,
): Promise<Result<Label, ApiReply>> {
  const id = request.params.label;
  const find = action === "delete" ? findLabelToDelete : findLabel;
  const label = await read(context, (reader) => find(reader, id));
  if (label === null) {
    // An anonymous caller must not learn which ids exist.
    if (request.identity.type === "anonymous") return err(unauthorized("authentication required"));
    return err(labelFailed({ code: "label-unknown" }, String(id)));
  }
  const scope = await scopeOf(context, request, { projectId: label.project?.id ?? 0, action });
  return scope.ok ? ok(label) : scope;
}

export interface LabelDeps {
  /** Returns the ID of a replication policy from which the label withholds an artifact, or null. */
  readonly findExcludingPolicy: (reader: Reader, label: Label) => Promise<number | null>;
}

async function denyIfExcluded(
  context: Context,
  { findExcludingPolicy }: LabelDeps,
  label: Label,
  action: "rename" | "delete",
): Promise<ApiReply | null> {
  const policyId = await read(context, (reader) => findExcludingPolicy(reader, label));
  if (policyId === null) return null;
  return failed(
    "bad-request",
    `cannot ${action} label ${label.name}: replication policy ${policyId} excludes it, and would ` +
      "then copy its artifacts; first change the policy, or take the label off the artifacts",
  );
}

type Failure =
  { readonly code: "label-unknown" | "label-exists" | "project-unknown" } | CommitFailure;

function labelFailed(failure: Failure, name: string): ApiReply {
  switch (failure.code) {
    case "label-unknown":
      return failed("not-found", `label ${name} not found`);
    case "label-exists":
      return failed("conflict", `label ${name} already exists`);
    case "project-unknown":
      return failed("not-found", `the project of label ${name} not found`);
    case "contended":
    case "undetermined":
      return commitFailed(failure);
  }
}

export function apiLabel(label: Label): ApiLabel {
  return {
    id: label.id,
    name: label.name,
    description: label.description,
    color: label.color,
    scope: label.project === null ? "g" : "p",
    project_id: label.project?.id ?? 0,
    creation_time: isoTime(label.createdMs),
    update_time: isoTime(label.updatedMs),
  };
}
