// Projects: /api/v2.0/projects.

import { assert } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  administersProjects,
  type Condition,
  type Context,
  commitFailed,
  failed,
  isAdmin,
  jsonList,
  jsonTexts,
  type Listing,
  listed,
  pagedReply,
  pageOfList,
  pageQuery,
  parseBoolean,
  projectIn,
  projectParams,
  read,
  reply,
  route,
  seenProjects,
  withWarnings,
} from "../../access/index.ts";
import {
  type ApiProjectRequest,
  type ApiProjectUpdate,
  arrayOf,
  changeProject,
  findProject,
  formatTrashPeriod,
  type OnCreated,
  type Project,
  pageProjects,
  parseProjectName,
  projectRequestSchema,
  projectSchema,
  projectUpdateSchema,
  purgedSchema,
  readConfiguration,
  readSettings,
  trashGuaranteeHeader,
  trashRetentionHeader,
} from "../../base/index.ts";
import {
  denyShorterPeriod,
  readMinAgeMs,
  readTrashPeriod,
  setStorageLimit,
  storageLimitProblem,
} from "../../content/index.ts";
import {
  compareNames,
  denyMirror,
  denyMirrorFilter,
  denyProjectName,
  mirrorExists,
  readRouting,
} from "../../remote/index.ts";
import { projectAudit } from "../settings/audit.api.ts";
import { denyExclusion } from "../settings/exclusion.api.ts";
import {
  denyVisibility,
  withExplicitVisibility,
  withoutCurrentVisibility,
} from "../settings/visibility.api.ts";
import { createProjectWithDefaults } from "../system-policy/defaults.ts";
import { apiMinimums } from "../system-policy/policies.api.ts";
import { denyWeakening } from "../system-policy/weakening.api.ts";
import { apiProjects, projectETag } from "./project.api.ts";
import { deletionQuery, removeProject } from "./project-contents.api.ts";

const base = "/api/v2.0/projects";
const one = `${base}/:project`;

type Params = XStatic<typeof projectParams>;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...pageQuery,
    name: { type: "string", maxLength: 255 },
    public: { type: "boolean" },
    owner: { type: "string", maxLength: 255 },
  },
} as const;
type ListQuery = XStatic<typeof listQuery>;

const existsQuery = {
  type: "object",
  required: ["project_name"],
  properties: { project_name: { type: "string", maxLength: 255 } },
} as const;

export const projectRoutes = [
  route({
    operation: "listProjects",
    method: "GET",
    path: base,
    access: "anyone",
    schema: { query: listQuery, reply: arrayOf(projectSchema) },
    async handle(context, request) {
      const { query, identity, url } = request;
      return read(context, async (reader) => {
        const seen = isAdmin(identity) ? null : await seenProjects(reader, identity);
        const page = await listed(projectsOf(reader, seen), query, conditionsOf(query));
        if (!page.ok) return page.error;
        const { items, total } = page.value;
        const body = await jsonList(request, items, async (batch) =>
          jsonTexts(await apiProjects(reader, batch, identity)),
        );
        return pagedReply(url, query, { total, body });
      });
    },
  }),
  route({
    operation: "headProject",
    method: "HEAD",
    path: base,
    access: "user",
    schema: { query: existsQuery },
    async handle(context, request) {
      const name = parseProjectName(request.query.project_name);
      const found =
        name === null ? null : await read(context, (reader) => findProject(reader, name));
      return reply(found === null ? 404 : 200, null);
    },
  }),
  route({
    operation: "createProject",
    method: "POST",
    path: base,
    access: "user",
    audit: "project",
    schema: { body: projectRequestSchema },
    handle: (context, request) => createFromRequest(context, request),
  }),
  route({
    operation: "getProject",
    method: "GET",
    path: one,
    access: { project: "project:read", filtered: true },
    etag: projectETag,
    schema: { params: projectParams, reply: projectSchema },
    async handle(context, request) {
      const project = projectIn(request);
      const [shown] = await read(context, (reader) =>
        apiProjects(reader, [project], request.identity),
      );
      assert(shown !== undefined, "every project is shown");
      const { periodMs } = await read(context, (reader) => readTrashPeriod(reader, project));
      const headers = {
        [trashRetentionHeader]: formatTrashPeriod(periodMs),
        [trashGuaranteeHeader]: formatTrashPeriod(
          Math.min(periodMs, await read(context, readMinAgeMs)),
        ),
      };
      const minimums = await read(context, (reader) => apiMinimums(reader, project));
      return { status: 200, headers, body: { ...shown, ...minimums } };
    },
  }),
  route({
    operation: "updateProject",
    method: "PUT",
    path: one,
    access: { project: "project:update" },
    audit: projectAudit,
    schema: { params: projectParams, body: projectUpdateSchema },
    handle: update,
  }),
  route({
    operation: "deleteProject",
    method: "DELETE",
    path: one,
    access: { project: "project:delete" },
    audit: projectAudit,
    schema: { params: projectParams, query: deletionQuery, reply: purgedSchema },
    handle: removeProject,
  }),
];

/** If `seen` is null, lists all projects. */
export function projectsOf(reader: Snapshot, seen: readonly Project[] | null): Listing<Project> {
  return {
    order: "name",
    searched: "name",
    isLowerCase: true,
    sorts: {
      name: (project) => project.name,
      creation_time: (project) => project.createdMs,
      update_time: (project) => project.updatedMs,
      project_id: (project) => project.id,
      owner_id: (project) => project.ownerId,
    },
    fields: [
      "public",
      "internal",
      "owner",
      "owner_id",
      "registry_id",
      "project_id",
      "harbor_project_id",
      "creation_time",
      "update_time",
      "deleted",
    ],
    filtered: (projects) =>
      projects.map((project) => ({
        name: project.name,
        public: project.public,
        internal: project.internal === true,
        owner: project.owner,
        owner_id: project.ownerId,
        registry_id: project.registryId ?? 0,
        project_id: project.id,
        harbor_project_id: project.metadata["harbor_project_id"] ?? "",
        creation_time: project.createdMs,
        update_time: project.updatedMs,
        deleted: false,
      })),
    page: async (page) => {
      if (seen !== null) return pageOfList(seen, page, ({ name }) => name);
      const { projects, total } = await pageProjects(reader, page);
      return { items: projects, total };
    },
  };
}

function conditionsOf({ name, owner, public: isPublic }: ListQuery): Condition[] {
  return [
    ...(name === undefined ? [] : [{ field: "name", type: "has", value: name } as const]),
    ...(owner === undefined ? [] : [{ field: "owner", type: "is", value: owner } as const]),
    ...(isPublic === undefined
      ? []
      : [{ field: "public", type: "is", value: String(isPublic) } as const]),
  ];
}

export async function createFromRequest(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiProjectRequest>,
  onCreated?: OnCreated,
): Promise<ApiReply> {
  const { body, identity } = request;
  const configuration = await read(context, readConfiguration);
  const isAdministrator = administersProjects(identity);
  const isOpen = configuration.project_creation_restriction === "everyone";
  if (!isAdministrator && (identity.type !== "user" || !isOpen)) {
    return failed("forbidden", "only administrators can create projects");
  }
  const name = parseProjectName(body.project_name);
  if (name === null) return failed("bad-request", nameRule);
  // Any user of a replication's source may have chosen the name.
  const isChosen = isAdministrator && !body.shared_name && !isFromReplication(request);
  const taken = await read(context, (at) => denyProjectName(at, request, { name, isChosen }));
  if (taken !== null) return taken;
  // Go clients send 0 for an ordinary project.
  const registryId = body.registry_id || null;
  if (registryId !== null && !isAdministrator) {
    return failed("forbidden", "only administrators can create proxy cache projects");
  }
  const settings = readSettings(body, registryId === null ? null : {});
  if (!settings.ok) return failed("bad-request", settings.error);
  // Only an administrator may override the default storage limit.
  const asked = isAdministrator ? body.storage_limit : null;
  const storageLimitBytes = asked || configuration.storage_per_project;
  const problem = storageLimitProblem(storageLimitBytes);
  if (problem !== null) return failed("bad-request", problem);
  const routing = await read(context, (reader) => readRouting(reader, request, null));
  if (!routing.ok) return routing.error;
  const denied =
    (await denyVisibility(context, identity, null, settings.value)) ??
    (await denyExclusion(context, { name, metadata: {} }, settings.value.metadata)) ??
    (await denyWeakening(context, null, settings.value));
  if (denied !== null) return denied;
  const creation = {
    name,
    hasLocalName: isChosen,
    public: false,
    ...settings.value,
    storageLimitBytes,
    routing: routing.value,
    ...(registryId === null ? {} : { registryId }),
    actor: actorOf(identity),
    ...(identity.type === "user" ? { ownerId: identity.id } : {}),
    nowMs: context.env.clock.now(),
  };
  const hidden = await denyMirror(context, routing.value, creation);
  if (hidden !== null) return hidden;
  const created = await createProjectWithDefaults(
    context.store,
    creation,
    body.use_defaults,
    onCreated,
  );
  if (created.ok) {
    const byName = parseBoolean(request.headers["x-resource-name-in-location"]);
    const location = `${base}/${byName ? name : created.value.id}`;
    const answer = { status: 201, headers: { Location: location }, body: null };
    return isAdministrator ? answer : withoutLimit(answer, body.storage_limit);
  }
  if (created.error.code === "registry-unknown") {
    return failed("bad-request", `invalid registry_id: registry ${registryId} not found`);
  }
  if (created.error.code === "mirror-exists") return mirrorExists(created.error);
  if (created.error.code !== "project-exists") return commitFailed(created.error);
  return failed("conflict", `The project named ${name} already exists`);
}

/**
 * Sampan's replication asks for the settings only. Harbor's does not name itself: it sends just a name
 * and metadata with Go's default user agent. A client that is mistaken for it is treated like a user.
 */
function isFromReplication({
  body,
  headers,
}: ApiRequest<unknown, unknown, ApiProjectRequest>): boolean {
  if (body.use_defaults === "settings") return true;
  const isBare = Object.keys(body).every((key) => key === "project_name" || key === "metadata");
  return (
    isBare && /^(?:Go-http-client\/|harbor-registry-client)/.test(String(headers["user-agent"]))
  );
}

/** Terraform always sends a limit, -1 by default, so that of another caller cannot be refused. */
function withoutLimit(answer: ApiReply, limit: number | null | undefined): ApiReply {
  return withWarnings(answer, [(limit ?? 0) > 0 && "storage_limit: only administrators set it"]);
}

export const nameRule =
  "a project name must consist of lower-case letters and digits, with single " +
  "separators (. _ __ -) between them";

async function update(
  context: Context,
  request: ApiRequest<Params, unknown, ApiProjectUpdate>,
): Promise<ApiReply> {
  const { id, name, registryId, metadata } = projectIn(request);
  if ((request.body.registry_id || registryId) !== registryId) {
    return failed("bad-request", "registry_id can be set only when a project is created");
  }
  const proxyMetadata = registryId === undefined ? null : metadata;
  const settings = readSettings(request.body, proxyMetadata, metadata["retention_id"]);
  if (!settings.ok) return failed("bad-request", settings.error);
  // Go clients send 0 for a limit that is not set.
  const storage = isAdmin(request.identity) ? request.body.storage_limit || null : null;
  const problem = storage === null ? null : storageLimitProblem(storage);
  if (problem !== null) return failed("bad-request", problem);
  const explicit = withExplicitVisibility(projectIn(request), settings.value, request.body);
  if (!explicit.ok) return explicit.error;
  const change = withoutCurrentVisibility(projectIn(request), explicit.value);
  const refused = await denyVisibility(context, request.identity, projectIn(request), change);
  if (refused !== null) return refused;
  const routing = await read(context, (reader) => readRouting(reader, request, projectIn(request)));
  if (!routing.ok) return routing.error;
  const denied =
    (await denyShorterPeriod(context, request, settings.value.metadata)) ??
    (await denyExclusion(context, projectIn(request), settings.value.metadata)) ??
    (await denyWeakening(context, projectIn(request), settings.value)) ??
    (await denyMirrorFilter(
      context,
      { ...projectIn(request), ...routing.value },
      settings.value.metadata,
    )) ??
    (await denyMirror(context, routing.value, {
      ...projectIn(request),
      metadata: { ...metadata, ...settings.value.metadata },
    }));
  if (denied !== null) return denied;
  const changed = await changeProject(context.store, {
    name,
    ...change,
    routing: routing.value,
    actor: actorOf(request.identity),
    nowMs: context.env.clock.now(),
  });
  if (changed.ok && change.public) await compareNames(context, name);
  if (changed.ok && storage !== null) return setStorageLimit(context, request, { id, storage });
  if (changed.ok) return withoutLimit(reply(200, null), request.body.storage_limit);
  if (changed.error.code === "project-unknown") return projectGone(name);
  if (changed.error.code === "mirror-exists") return mirrorExists(changed.error);
  return commitFailed(changed.error);
}

/** The project was deleted after the request was authorized. */
function projectGone(name: string): ApiReply {
  return failed("not-found", `project ${name} not found`);
}
