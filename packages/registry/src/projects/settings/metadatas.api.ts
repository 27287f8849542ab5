// The routes for single keys of project metadata: /api/v2.0/projects/{project}/metadatas/.

import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  projectIn,
  projectParams,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiMetadata,
  changeProject,
  filterChangeProblem,
  metadataSchema,
  type ProjectChange,
  pathParams,
  readMetadata,
} from "../../base/index.ts";
import { denyShorterPeriod } from "../../content/index.ts";
import {
  compareNames,
  denyMirrorFilter,
  mirrorExists,
  virtualPolicyProblem,
} from "../../remote/index.ts";
import { apiMetadata } from "../lifecycle/project.api.ts";
import { denyWeakening } from "../system-policy/weakening.api.ts";
import { projectAudit } from "./audit.api.ts";
import { denyExclusion } from "./exclusion.api.ts";
import { denyVisibility, withoutCurrentVisibility } from "./visibility.api.ts";

// Harbor's path ends with a slash.
const all = "/api/v2.0/projects/:project/metadatas/";
const one = `${all}:key`;

const keyParams = pathParams({
  ...projectParams.properties,
  key: { type: "string", maxLength: 255 },
});

export const metadataRoutes = [
  route({
    operation: "listProjectMetadatas",
    method: "GET",
    path: all,
    access: { project: "metadata:list" },
    schema: { params: projectParams, reply: metadataSchema },
    handle: async (_context, request) => reply(200, apiMetadata(projectIn(request))),
  }),
  route({
    operation: "addProjectMetadatas",
    method: "POST",
    path: all,
    access: { project: "metadata:create" },
    audit: projectAudit,
    schema: { params: projectParams, body: metadataSchema },
    async handle(context, request) {
      const [entry, ...others] = Object.entries(request.body);
      if (entry === undefined || others.length > 0)
        return failed("bad-request", "the body must contain exactly one metadata key");
      const [key, value] = entry;
      if (Object.hasOwn(apiMetadata(projectIn(request)), key)) {
        return failed(
          "conflict",
          `metadata ${key} already exists in the project; use PUT to change it`,
        );
      }
      return set(context, request, { key, value });
    },
  }),
  route({
    operation: "getProjectMetadata",
    method: "GET",
    path: one,
    access: { project: "metadata:read" },
    schema: { params: keyParams, reply: metadataSchema },
    /** Returns an empty object if the key is not set, as Harbor does. */
    async handle(_context, request) {
      const { key } = request.params;
      const metadata: ApiMetadata = apiMetadata(projectIn(request));
      const value = Object.hasOwn(metadata, key) ? metadata[key] : undefined;
      return reply(200, value === undefined ? {} : { [key]: value });
    },
  }),
  route({
    operation: "updateProjectMetadata",
    method: "PUT",
    path: one,
    access: { project: "metadata:update" },
    audit: projectAudit,
    schema: { params: keyParams, body: metadataSchema },
    async handle(context, request) {
      const { key } = request.params;
      const value = Object.hasOwn(request.body, key) ? request.body[key] : undefined;
      if (value === undefined) return failed("bad-request", `the body must contain ${key}`);
      return set(context, request, { key, value });
    },
  }),
  route({
    operation: "deleteProjectMetadata",
    method: "DELETE",
    path: one,
    access: { project: "metadata:delete" },
    audit: projectAudit,
    schema: { params: keyParams },
    async handle(context, request) {
      const { key } = request.params;
      if (Object.hasOwn(apiMetadata(projectIn(request)), key))
        return write(context, request, key, null);
      return failed("not-found", `the project has no metadata ${key}`);
    },
  }),
];

async function set(
  context: Context,
  request: ApiRequest,
  { key, value }: { readonly key: string; readonly value: string },
): Promise<ApiReply> {
  const parsed = readMetadata(key, value, projectIn(request).registryId !== undefined);
  return parsed.ok
    ? write(context, request, key, parsed.value)
    : failed("bad-request", parsed.error);
}

/** A null value removes the key. Removing `public` or `internal` turns it off. */
async function write(
  context: Context,
  request: ApiRequest,
  key: string,
  value: string | null,
): Promise<ApiReply> {
  const { name, metadata, virtualOf } = projectIn(request);
  if (key === "retention_id" && Object.hasOwn(metadata, key)) {
    return failed("bad-request", "cannot remove retention_id; delete the retention policy instead");
  }
  const problem = virtualOf
    ? virtualPolicyProblem({ [key]: value }, projectIn(request))
    : filterChangeProblem(metadata, { [key]: value ?? "" });
  if (problem !== null) return failed("bad-request", problem);
  const change: Partial<ProjectChange> =
    key === "public" || key === "internal"
      ? withoutCurrentVisibility(projectIn(request), {
          ...(value === "false" && { internal: false }),
          [key]: value === "true",
        })
      : { metadata: { [key]: value } };
  const denied =
    (await denyVisibility(context, request.identity, projectIn(request), change)) ??
    (await denyShorterPeriod(context, request, { [key]: value })) ??
    (await denyMirrorFilter(context, projectIn(request), { [key]: value })) ??
    (await denyExclusion(context, projectIn(request), { [key]: value })) ??
    (await denyWeakening(context, projectIn(request), { metadata: { [key]: value } }));
  if (denied !== null) return denied;
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const changed = await changeProject(context.store, { name, ...change, ...by });
  if (changed.ok && change.public) await compareNames(context, name);
  if (changed.ok) return reply(200, null);
  if (changed.error.code === "mirror-exists") return mirrorExists(changed.error);
  if (changed.error.code !== "project-unknown") return commitFailed(changed.error);
  return failed("not-found", `project ${name} not found`);
}
