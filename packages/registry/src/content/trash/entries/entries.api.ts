// Lists, shows and purges the entries of a project's recycle bin (base/schema/trash.ts).

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot } from "@sampan/kv/txn";
import { parseDigest, parseRepositoryName, parseTag } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  type ListReply,
  listedMax,
  type PageQuery,
  pagedReply,
  pageQuery,
  projectIn,
  projectParams,
  type ReachableProject,
  reachedIn,
  read,
  reply,
  route,
} from "../../../access/index.ts";
import {
  Ages,
  type ApiTrashEntry,
  type ApiTrashFilter,
  arrayOf,
  changeCauseOf,
  inUseSchema,
  isoTime,
  type Project,
  pathParams,
  purgedSchema,
  readable,
  trashEntrySchema,
  trashFilterSchema,
  trashItemsMax,
  trashMarkHeader,
} from "../../../base/index.ts";
import { findLabels } from "../../labels/labels.store.ts";
import { manifestLinks } from "../../manifests/manifest-records.ts";
import { inUseReply, runningInTrash } from "../../running/in-use.api.ts";
import { keptMsOf, periodStartMs, readMinAgeMs, readTrashPeriod } from "../period/period.store.ts";
import { formatMark, markPattern, parseMark, readMark } from "./marks.store.ts";
import { purgeAccess, purgeReply } from "./permanent.api.ts";
import { entriesToPurge } from "./purge.store.ts";
import {
  entryTags,
  findEntry,
  listedEntries,
  repositoryOf,
  type TrashEntry,
} from "./records.store.ts";
import { completeDigest, type EntryFilter, entriesOf, readEntries } from "./search.store.ts";

const trashPath = "/api/v2.0/projects/:project/trash";
const entryPath = `${trashPath}/entries/:id`;

const entryParams = pathParams({
  ...projectParams.properties,
  id: { type: "string", maxLength: 255 },
});
type EntryRequest = ApiRequest<XStatic<typeof entryParams>>;

const filters = trashFilterSchema.properties;
const { page, page_size } = pageQuery;
const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { ...filters, page, page_size, purge: { type: "boolean" } },
} as const;
/** A purge takes only the filters that match exactly. */
const { search: _, ...exactFilters } = filters;
const selectionQuery = {
  type: "object",
  properties: { ...exactFilters, all: { type: "boolean" } },
} as const;
const purgeQuery = {
  type: "object",
  properties: { ...selectionQuery.properties, mark: { type: "string", pattern: markPattern } },
} as const;

/** Those who can restore an entry can see it. A public project's bin is not public. */
const readAccess = { project: "repository:push", filtered: true } as const;

export const entryRoutes = [
  route({
    operation: "sampanListTrash",
    method: "GET",
    path: trashPath,
    access: readAccess,
    schema: { params: projectParams, query: listQuery, reply: arrayOf(trashEntrySchema) },
    handle: list,
  }),
  route({
    operation: "sampanGetTrashEntry",
    method: "GET",
    path: entryPath,
    access: readAccess,
    schema: { params: entryParams, reply: trashEntrySchema },
    handle: (context, request) =>
      read(context, async (reader) => {
        const entry = await entryAt(reader, request);
        if (!entry.ok) return entry.error;
        return reply(
          200,
          (await apiEntries(context, reader, projectIn(request), [entry.value]))[0] ?? null,
        );
      }),
  }),
  route({
    operation: "sampanGetTrashInUse",
    method: "GET",
    path: `${trashPath}/in-use`,
    access: readAccess,
    schema: { params: projectParams, query: selectionQuery, reply: inUseSchema },
    async handle(context, request) {
      const project = reachedIn(request);
      const filter = await read(context, (reader) => filterOf(reader, project, request.query));
      if (!filter.ok) return filter.error;
      const running = filter.value ? runningInTrash(context.store, filter.value, project.name) : [];
      return inUseReply(context, request, running);
    },
  }),
  route({
    operation: "sampanPurgeTrashEntry",
    method: "DELETE",
    path: entryPath,
    access: purgeAccess,
    audit: "artifact",
    schema: { params: entryParams, reply: purgedSchema },
    async handle(context, request) {
      const entry = await read(context, (reader) => entryAt(reader, request));
      if (!entry.ok) return entry.error;
      return purgeReply(context, request, { path: entry.value.path, digest: entry.value.digest });
    },
  }),
  route({
    operation: "sampanPurgeTrash",
    method: "DELETE",
    path: trashPath,
    access: purgeAccess,
    audit: "artifact",
    schema: { params: projectParams, query: purgeQuery, reply: purgedSchema },
    async handle(context, request) {
      const { query } = request;
      // A mistyped filter would otherwise purge more than the caller meant.
      const unknown = Object.keys(query).find(
        (name) => !Object.hasOwn(purgeQuery.properties, name),
      );
      if (unknown !== undefined)
        return failed("bad-request", `unknown filter "${unknown.slice(0, 64)}"`);
      if (!isFiltered(query) && query.all !== true) {
        return failed("bad-request", "give a filter, or all=true to empty the recycle bin");
      }
      // The router drops an empty parameter, and this one must not fall away.
      if (query.mark === undefined && /[?&]mark\b/.test(request.url))
        return failed("bad-request", `mark is empty; give the header ${trashMarkHeader} of a list`);
      const project = reachedIn(request);
      const filter = await read(context, (reader) => filterOf(reader, project, query));
      if (!filter.ok) return filter.error;
      const mark = query.mark === undefined ? undefined : parseMark(query.mark);
      if (filter.value !== null) return purgeReply(context, request, filter.value, { mark });
      return reply(200, { entries: 0, held: [], held_count: 0, complete: true });
    },
  }),
];

function list(
  context: Context,
  request: ApiRequest<unknown, XStatic<typeof listQuery> & PageQuery>,
): Promise<ListReply<ApiTrashEntry>> {
  const { url, query } = request;
  const project = reachedIn(request);
  return read(context, async (reader) => {
    if (query.purge && !project.repositories.all) {
      return failed(
        "forbidden",
        "cannot preview a purge: your access is limited to some repositories",
      );
    }
    const filter = await filterOf(reader, project, query);
    if (!filter.ok) return filter.error;
    if (filter.value === null) return pagedReply(url, query, { total: 0, body: [] });
    const mark = query.purge ? await readMark(reader, project.id) : null;
    const marked = { ...filter.value, untilTs: mark?.untilTs };
    const { entries, total } =
      query.purge && isFiltered(query)
        ? await pageIn(entriesToPurge(context.store, marked, { project: project.name }), query)
        : await readPage(reader, filter.value, query);
    const body = await apiEntries(context, reader, project, entries);
    const answer = pagedReply<ApiTrashEntry>(url, query, { total, body });
    if (mark === null) return answer;
    return { ...answer, headers: { ...answer.headers, [trashMarkHeader]: formatMark(mark) } };
  });
}

async function readPage(reader: Snapshot, filter: EntryFilter, query: ApiTrashFilter & PageQuery) {
  const skip = (query.page - 1) * query.page_size;
  if (!isFiltered(query) && filter.repositories?.all) {
    const range = listedEntries.range({ projectId: filter.projectId });
    const { total } = await reader.count(range, { skip: 0, limit: 0 });
    // The keys are in ascending order, so the page is counted from the end.
    const end = Math.max(0, total - skip);
    const limit = Math.min(query.page_size, end);
    const { keys } = await reader.count(range, { skip: end - limit, limit });
    return { entries: (await readEntries(reader, keys)).reverse(), total };
  }
  return pageIn(entriesOf(reader, filter), query);
}

/** Counts an entry once, even if it is yielded again. */
async function pageIn(all: AsyncIterable<TrashEntry>, { page, page_size: size }: PageQuery) {
  const entries: TrashEntry[] = [];
  const ids = new Set<string>();
  for await (const entry of all) {
    if (ids.has(entry.id)) continue;
    if (ids.size >= (page - 1) * size && entries.length < size) entries.push(entry);
    if (ids.add(entry.id).size === listedMax) break;
  }
  return { entries, total: ids.size };
}

function isFiltered(query: ApiTrashFilter): boolean {
  return Object.keys(filters).some((name) => name in query);
}

async function entryAt(
  reader: Reader,
  request: EntryRequest,
): Promise<Result<TrashEntry, ApiReply>> {
  const { id: projectId, name } = projectIn(request);
  const { id } = request.params;
  const entry = await findEntry(reader, { projectId, id });
  if (entry !== null && request.repositories.hasPath(entry.path)) return ok(entry);
  return err(failed("not-found", `entry ${id} not found in the recycle bin of project ${name}`));
}

/** The value is null if no entry has the short digest. */
async function filterOf(
  reader: Reader,
  project: ReachableProject,
  query: ApiTrashFilter,
): Promise<Result<EntryFilter | null, ApiReply>> {
  const invalid = (message: string) => err(failed("bad-request", message));
  const { repository: path, cause, execution_id: executionId } = query;
  if (path !== undefined && !parseRepositoryName(`${project.name}/${path}`).ok) {
    return invalid(`"${path}" is not a valid repository name`);
  }
  const tag = query.tag === undefined ? undefined : parseTag(query.tag);
  if (tag?.ok === false) return invalid(`"${query.tag}" is not a valid tag`);
  const typed = query.search?.trim().toLowerCase();
  const search = typed?.startsWith(`${project.name}/`)
    ? typed.slice(project.name.length + 1)
    : typed;
  const filter = {
    projectId: project.id,
    repositories: project.repositories,
    path,
    tag: tag?.value,
    cause,
    executionId,
    search,
    isRemote: query.remote,
    orChild: true,
  };
  if (query.digest === undefined) return ok(filter);
  const start = (
    query.digest.includes(":") ? query.digest : `sha256:${query.digest}`
  ).toLowerCase();
  if (!/^sha(256|512):[0-9a-f]{4,}$/.test(start)) {
    return invalid(`"${query.digest}" is not a digest, or at least its first 4 digits`);
  }
  const whole = parseDigest(start);
  const [digest, other] = whole.ok ? [whole.value] : await completeDigest(reader, filter, start);
  if (other !== undefined) return invalid(`${start} matches both ${digest} and ${other}`);
  return ok(digest === undefined ? null : { ...filter, digest });
}

async function apiEntries(
  { env }: Context,
  reader: Reader,
  project: Project,
  entries: readonly TrashEntry[],
): Promise<ApiTrashEntry[]> {
  const minAgeMs = await readMinAgeMs(reader);
  const period = await readTrashPeriod(reader, project);
  const ages = new Ages(env.clock);
  await ages.load(reader);
  const shown: ApiTrashEntry[] = [];
  for (const entry of entries) {
    const repository = repositoryOf(project, entry);
    const [tags, labels, present] = await Promise.all([
      reader.scan(
        entryTags.range({ projectId: entry.projectId, id: entry.id, digest: entry.digest }),
        { limit: trashItemsMax },
      ),
      findLabels(reader, entry.labelIds),
      manifestLinks.has(reader, { repository, digest: entry.digest }),
    ]);
    const startMs = periodStartMs(ages, period, entry.deletedMs);
    const keptMs = keptMsOf(period, entry.deletedMs);
    shown.push({
      id: entry.id,
      kind: entry.kind,
      project_id: project.id,
      repository,
      digest: entry.digest,
      tags: tags.flatMap(({ value }) => readable(value, entryTags.decode)?.tag ?? []),
      tag_count: entry.tagCount,
      media_type: entry.mediaType,
      artifact_type: entry.artifactType,
      size: entry.totalBytes,
      child_count: entry.childCount,
      accessory_count: entry.accessoryCount,
      labels: labels.flatMap((label) => label?.name ?? []),
      push_time: isoTime(entry.pushedMs),
      pull_time: entry.pulledMs === null ? null : isoTime(entry.pulledMs),
      deletion_time: isoTime(entry.deletedMs),
      guaranteed_time: isoTime(startMs + Math.min(minAgeMs, keptMs)),
      expiry_time: isoTime(startMs + keptMs),
      user: entry.actor,
      cause: changeCauseOf(entry.cause),
      present,
    });
  }
  return shown;
}
