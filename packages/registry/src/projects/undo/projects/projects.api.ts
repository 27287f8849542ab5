// Lists, restores and purges deleted projects.

import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  type ListReply,
  type PageQuery,
  pagedReply,
  pageQuery,
  read,
  reply,
  requestActor,
  route,
} from "../../../access/index.ts";
import {
  type ApiDeletedProject,
  type ApiProjectRestore,
  type ApiRestoredProject,
  arrayOf,
  deletedProjectSchema,
  deletedProjects,
  findDeletedProject,
  findProject,
  inUseSchema,
  isoTime,
  parseProjectName,
  pathParams,
  projectRestoreSchema,
  purgedSchema,
  restoredProjectSchema,
} from "../../../base/index.ts";
import { auditPurge, inUseReply, purgeEntries, runningInTrash } from "../../../content/index.ts";
import { denyRestoredName } from "../../../remote/index.ts";
import { nameRule } from "../../lifecycle/projects.api.ts";
import { apiJob } from "../plans/restores.api.ts";
import { expiryMsOf, forgetProject } from "./deleted.store.ts";

const all = "/api/v2.0/trash/projects";

/** Only administrators have this permission. */
const access = { system: "configuration:update" } as const;

const params = pathParams({ id: { type: "integer" } });
type Params = XStatic<typeof params>;

const query = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size },
} as const;

export const deletedProjectRoutes = [
  route({
    operation: "sampanListDeletedProjects",
    method: "GET",
    path: all,
    access,
    schema: { query, reply: arrayOf(deletedProjectSchema) },
    handle: list,
  }),
  route({
    operation: "sampanRestoreProject",
    method: "POST",
    path: `${all}/:id/restore`,
    access,
    audit: "project",
    schema: { params, body: projectRestoreSchema, reply: restoredProjectSchema },
    handle: restore,
  }),
  route({
    operation: "sampanGetDeletedProjectInUse",
    method: "GET",
    path: `${all}/:id/in-use`,
    access,
    schema: { params, reply: inUseSchema },
    async handle(context, request) {
      const { id } = request.params;
      const deleted = await read(context, (reader) => findDeletedProject(reader, id));
      if (deleted === null) return notFound(id);
      const running = runningInTrash(context.store, { projectId: id }, deleted.project.name);
      return inUseReply(context, request, running);
    },
  }),
  route({
    operation: "sampanPurgeProject",
    method: "DELETE",
    path: `${all}/:id`,
    access,
    audit: "project",
    schema: { params, reply: purgedSchema },
    async handle(context, request) {
      const { id } = request.params;
      const deleted = await read(context, (reader) => findDeletedProject(reader, id));
      if (deleted === null) return notFound(id);
      const { name } = deleted.project;
      const by = {
        ...requestActor(context, request.identity),
        project: name,
        isProjectDeleted: true,
        isNew: true,
      };
      const purged = await purgeEntries(context.store, { projectId: id }, by);
      if (!purged.ok) return commitFailed(purged.error);
      const forgotten = await forgetProject(context.store, id, (transaction) =>
        auditPurge(transaction, by, { resource: "project", name }),
      );
      return forgotten.ok ? reply(200, purged.value) : commitFailed(forgotten.error);
    },
  }),
];

function list(
  context: Context,
  request: ApiRequest<unknown, PageQuery>,
): Promise<ListReply<ApiDeletedProject>> {
  const { page, page_size: size } = request.query;
  return read(context, async (reader) => {
    const body: ApiDeletedProject[] = [];
    let total = 0;
    for await (const deleted of deletedProjects(reader)) {
      if (deleted.isForgotten || total++ < (page - 1) * size || body.length === size) continue;
      const { id, name } = deleted.project;
      body.push({
        project_id: id,
        name,
        deleted_by: deleted.actor,
        deletion_time: isoTime(deleted.deletedMs),
        expiry_time: isoTime(await expiryMsOf(context.env.clock, reader, deleted)),
        name_taken: (await findProject(reader, name)) !== null,
      });
    }
    return pagedReply(request.url, request.query, { total, body });
  });
}

const notFound = (id: number) => failed("not-found", `the recycle bin has no project ${id}`);

async function restore(
  context: Context,
  request: ApiRequest<Params, unknown, ApiProjectRestore>,
): Promise<ApiReply<ApiRestoredProject>> {
  const { id } = request.params;
  const deleted = await read(context, (reader) => findDeletedProject(reader, id));
  if (deleted === null) return notFound(id);
  const name = parseProjectName(request.body.name ?? deleted.project.name);
  if (name === null) return failed("bad-request", nameRule);
  const denied = await read(context, (at) => denyRestoredName(at, name, deleted.project.name));
  if (denied) return denied;
  const { reviveProject } = await import("./revival.ts");
  const job = await reviveProject(
    context.store,
    { id, name },
    requestActor(context, request.identity),
  );
  if (!job.ok) {
    if (job.error.code === "project-unknown") return notFound(id);
    if (job.error.code !== "project-exists") return commitFailed(job.error);
    return failed(
      "conflict",
      `a project named ${name} exists; restore project ${id} under another name`,
    );
  }
  context.jobs.wake();
  const warnings = [
    "Artifacts that were not deleted with their repository stay in the project's recycle bin.",
  ];
  if (name !== deleted.project.name) {
    warnings.push(
      `A client that checks the image name in a signature will find ${deleted.project.name} there.`,
      `The names of the project's robots now contain ${name}+ instead of ${deleted.project.name}+.`,
    );
  }
  return reply(200, {
    project_id: id,
    name,
    job: apiJob(job.value),
    warnings,
  } satisfies ApiRestoredProject);
}
