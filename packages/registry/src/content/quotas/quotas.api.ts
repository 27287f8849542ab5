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
  parseSortKeys,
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

type Named = Pick<Row, "project">;

/** These sorts need no quota, so only those of the page are read. */
const projectFields = {
  name: ({ project }: Named) => project.name,
  creation_time: ({ project }: Named) => project.createdMs,
};

const sortFields = {
  ...projectFields,
  "hard.storage": hardOf,
  "used.storage": ({ quota }: Row) => quota.usedBytes,
  update_time: (row: Row) => updatedMs(row),
};

const defaultSort = "-creation_time";

async function list(
  context: Context,
  request: ApiRequest<unknown, ListQuery>,
): Promise<ListReply<ApiQuota>> {
  const { query, url } = request;
  const sort = comparatorOf(query.sort, sortFields, defaultSort);
  const keys = parseSortKeys(query.sort, Object.keys(sortFields));
  const byProject = keys.every(({ field }) => field in projectFields)
    ? comparatorOf(query.sort, projectFields, defaultSort)
    : null;
  return read(context, async (reader) => {
    const found = (await askedProjects(reader, query))
      .filter(({ name }) => containsIgnoringCase(name, query.name ?? ""))
      .map((project) => ({ project }));
    const page = byProject
      ? await withQuotas(reader, pageOf(found.sort(byProject), query))
      : pageOf((await withQuotas(reader, found)).sort(sort), query);
    const recounted = page.map(async ({ project, quota }, at) => ({
      project,
      quota: at < recountedMax ? await readQuota(reader, project.name) : quota,
    }));
    const body = (await Promise.all(recounted)).sort(sort).map(apiQuota);
    return pagedReply(url, query, { total: found.length, body });
  });
}

async function withQuotas(reader: Snapshot, rows: readonly Named[]): Promise<Row[]> {
  const names = rows.map(({ project }) => project.name);
  const quotas = await readQuotas(reader, names);
  return rows.flatMap(({ project }, at) => (quotas[at] ? { project, quota: quotas[at] } : []));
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
