// /api/v2.0/quotas: the limit and usage of projects. Every project has a quota, with the same ID.

import type { Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  comparatorOf,
  containsIgnoringCase,
  failed,
  type ListReply,
  listedMax,
  pagedReply,
  pageOf,
  pageQuery,
  read,
  reply,
  route,
  viaRoute,
} from "../../access/index.ts";
import {
  type ApiQuota,
  arrayOf,
  findProjectById,
  isoTime,
  listProjects,
  type Project,
  pathParams,
  quotaSchema,
  quotaUpdateSchema,
} from "../../base/index.ts";
import { storageLimitProblem, unlimitedBytes } from "./quota.core.ts";
import { readQuota, readQuotas, type ShownQuota, setQuota } from "./quotas.store.ts";

const base = "/api/v2.0/quotas";

/** Further rows of a page show the last background count of a project without a limit. */
const recountedMax = 25;

const params = pathParams({ id: { type: "integer" } });

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...pageQuery,
    reference: { type: "string", maxLength: 255 },
    reference_id: { type: "string", maxLength: 255 },
    /** Not in Harbor: only the projects whose name contains this text. */
    name: { type: "string", maxLength: 255 },
  },
} as const;
type ListQuery = XStatic<typeof listQuery>;

export const quotaRoutes = [
  route({
    operation: "listQuotas",
    method: "GET",
    path: base,
    access: { system: "quota:list" },
    schema: { query: listQuery, reply: arrayOf(quotaSchema) },
    handle: list,
  }),
  route({
    operation: "getQuota",
    method: "GET",
    path: `${base}/:id`,
    access: { system: "quota:read" },
    schema: { params, reply: quotaSchema },
    async handle(context, request) {
      const { id } = request.params;
      const row = await read(context, (reader) => findRow(reader, id));
      return row === null ? unknownQuota(id) : reply(200, apiQuota(row));
    },
  }),
  route({
    operation: "updateQuota",
    method: "PUT",
    path: `${base}/:id`,
    access: { system: "quota:update" },
    audit: { resource: "quota", state: viaRoute("getQuota") },
    schema: { params, body: quotaUpdateSchema },
    async handle(context, request) {
      const { id } = request.params;
      const { storage, ...others } = request.body.hard ?? {};
      const [other] = Object.keys(others);
      if (other !== undefined)
        return failed(
          "bad-request",
          `unknown resource ${other} in hard; only storage can be limited`,
        );
      if (storage === undefined)
        return failed("bad-request", "hard.storage is required: the limit in bytes");
      return setStorageLimit(context, request, { id, storage });
    },
  }),
];

interface Row {
  readonly project: Project;
  readonly quota: ShownQuota;
}

/** An unlimited quota sorts above every limit. */
const hardOf = ({ quota }: Row) =>
  quota.hardBytes === unlimitedBytes ? Number.POSITIVE_INFINITY : quota.hardBytes;

const sortFields = {
  name: ({ project }: Row) => project.name,
  "hard.storage": hardOf,
  "used.storage": ({ quota }: Row) => quota.usedBytes,
  creation_time: ({ project }: Row) => project.createdMs,
  update_time: (row: Row) => updatedMs(row),
};

async function list(
  context: Context,
  request: ApiRequest<unknown, ListQuery>,
): Promise<ListReply<ApiQuota>> {
  const { query, url } = request;
  const sort = comparatorOf(query.sort, sortFields, "-creation_time");
  return read(context, async (reader) => {
    const asked = await askedProjects(reader, query);
    const projects = asked.filter(({ name }) => containsIgnoringCase(name, query.name ?? ""));
    const quotas = await readQuotas(
      reader,
      projects.map(({ name }) => name),
    );
    const rows = projects.flatMap((project, index) => {
      const quota = quotas[index];
      return quota === undefined ? [] : [{ project, quota }];
    });
    const page = [...pageOf(rows.sort(sort), query)];
    for (const [index, { project }] of page.slice(0, recountedMax).entries()) {
      page[index] = { project, quota: await readQuota(reader, project.name) };
    }
    const body = page.sort(sort).map(apiQuota);
    return pagedReply(url, query, { total: rows.length, body });
  });
}

async function askedProjects(reader: Snapshot, query: ListQuery): Promise<Project[]> {
  const { reference = "project", reference_id: id } = query;
  if (reference !== "" && reference !== "project") return [];
  if (id !== undefined && id !== "") {
    const project = await findProjectById(reader, Number(id));
    return project === null ? [] : [project];
  }
  const projects: Project[] = [];
  for (let after: string | null = null; projects.length < listedMax;) {
    const page = await listProjects(reader, { after, limit: 1_000 });
    projects.push(...page.projects);
    if (!page.more) break;
    after = page.projects.at(-1)?.name ?? null;
  }
  return projects;
}

function updatedMs({ project, quota }: Row): number {
  return quota.updatedMs ?? project.updatedMs;
}

function apiQuota(row: Row): ApiQuota {
  const { project, quota } = row;
  return {
    id: project.id,
    ref: { id: project.id, name: project.name, owner_name: project.owner },
    hard: { storage: quota.hardBytes },
    used: { storage: quota.usedBytes },
    creation_time: isoTime(project.createdMs),
    update_time: isoTime(updatedMs(row)),
  };
}

async function findRow(reader: Snapshot, id: number): Promise<Row | null> {
  const project = await findProjectById(reader, id);
  return project === null ? null : { project, quota: await readQuota(reader, project.name) };
}

function unknownQuota(id: number): ApiReply {
  return failed("not-found", `quota ${id} not found`);
}

/** `id` is the ID of the quota, which is also that of its project. */
export async function setStorageLimit(
  context: Context,
  request: Pick<ApiRequest, "identity">,
  { id, storage }: { readonly id: number; readonly storage: number },
): Promise<ApiReply> {
  const problem = storageLimitProblem(storage);
  if (problem !== null) return failed("bad-request", problem);
  const row = await read(context, (reader) => findRow(reader, id));
  if (row === null) return unknownQuota(id);
  const set = await setQuota(context.store, {
    project: row.project.name,
    hardBytes: storage,
    estimateBytes: row.quota.usedBytes,
    actor: actorOf(request.identity),
    nowMs: context.env.clock.now(),
  });
  if (set.ok) return reply(200, null);
  return set.error.code === "project-unknown" ? unknownQuota(id) : commitFailed(set.error);
}
