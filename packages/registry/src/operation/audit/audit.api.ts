// Serves the event log as Harbor's audit log, newest first, for the system or for one project. A
// user who is not an administrator sees the projects in which their role may list the log.
//
// Harbor's older lists (`audit-logs`, `logs`) show the same events with fewer fields.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type Admitted,
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Condition,
  type Context,
  comparatorOf,
  type Filtered,
  failed,
  type ListReply,
  matches,
  momentOf,
  pagedReply,
  pageQuery,
  parseFilter,
  parseSortKeys,
  projectParams,
  reachableProjects,
  read,
  reply,
  route,
  subjectIn,
} from "../../access/index.ts";
import {
  type ApiAuditCheck,
  type ApiEvent,
  allRepositories,
  arrayOf,
  auditCheckSchema,
  auditTermsOf,
  chainStart,
  comparedMax,
  coversLimit,
  type EventSearch,
  type EventTerm,
  eventSchema,
  eventTypeSchema,
  type FoundEvents,
  findProjectNames,
  findProjects,
  firstSeqsOf,
  isExcluded,
  type LogEvent,
  limitOf,
  mayInSystem,
  type ProjectName,
  projectOfEvent,
  type RepositoryFilter,
  readLink,
  searchEvents,
  verifyEvents,
  walkEvents,
} from "../../base/index.ts";
import type { FilteredProject } from "../../content/index.ts";
import { apiEvent } from "./event.api.ts";
import type { EventStreams } from "./event-stream.api.ts";
import { type Exports, exportFormats } from "./export.api.ts";
import { type ShowEvent, viewFor } from "./visibility.api.ts";

const api = "/api/v2.0";

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...pageQuery,
    /** A Sampan extension, used in next-page links: only events with lower sequence numbers. */
    before: { type: "integer", minimum: 1, maximum: Number.MAX_SAFE_INTEGER },
  },
} as const;
type ListQuery = XStatic<typeof listQuery>;

const streamQuery = {
  type: "object",
  properties: { after: { type: "integer", minimum: 0, maximum: Number.MAX_SAFE_INTEGER } },
} as const;
type StreamQuery = XStatic<typeof streamQuery>;

const exportQuery = {
  type: "object",
  required: ["format"],
  properties: {
    ...streamQuery.properties,
    q: pageQuery.q,
    format: { type: "string", enum: ["csv", "jsonl"], default: "csv" },
  },
} as const;
type ExportQuery = XStatic<typeof exportQuery>;

const ofProject = { project: "log:list", filtered: true } as const;
const params = projectParams;

export interface AuditDeps {
  readonly streams: EventStreams;
  readonly files: Exports;
}

export const auditRoutes = [
  route({
    operation: "listAuditLogExts",
    method: "GET",
    path: `${api}/auditlog-exts`,
    access: "user",
    schema: { query: listQuery, reply: arrayOf(eventSchema) },
    handle: list,
  }),
  route({
    operation: "listAuditLogs",
    method: "GET",
    path: `${api}/audit-logs`,
    access: "user",
    schema: { query: listQuery, reply: arrayOf(eventSchema) },
    handle: list,
  }),
  route({
    operation: "getLogExts",
    method: "GET",
    path: `${api}/projects/:project/auditlog-exts`,
    access: ofProject,
    schema: { params, query: listQuery, reply: arrayOf(eventSchema) },
    handle: list,
  }),
  route({
    operation: "getLogs",
    method: "GET",
    path: `${api}/projects/:project/logs`,
    access: ofProject,
    schema: { params, query: listQuery, reply: arrayOf(eventSchema) },
    handle: list,
  }),
  route({
    operation: "listAuditLogEventTypes",
    method: "GET",
    path: `${api}/auditlog-exts/events`,
    access: { system: "audit-log:list" },
    schema: { reply: arrayOf(eventTypeSchema) },
    handle: async () =>
      reply<XStatic<typeof eventTypeSchema>[]>(
        200,
        eventTypes.map((type) => ({ event_type: type })),
      ),
  }),
  route({
    operation: "sampanStreamAuditLog",
    method: "GET",
    path: `${api}/auditlog-exts/stream`,
    access: "user",
    schema: { query: streamQuery },
    handle: stream,
  }),
  route({
    operation: "sampanStreamProjectLog",
    method: "GET",
    path: `${api}/projects/:project/auditlog-exts/stream`,
    access: ofProject,
    schema: { params, query: streamQuery },
    handle: stream,
  }),
  route({
    operation: "sampanExportAuditLog",
    method: "GET",
    path: `${api}/auditlog-exts/export`,
    access: "user",
    schema: { query: exportQuery },
    handle: exportLog,
  }),
  route({
    operation: "sampanExportProjectLog",
    method: "GET",
    path: `${api}/projects/:project/auditlog-exts/export`,
    access: ofProject,
    schema: { params, query: exportQuery },
    handle: exportLog,
  }),
  route({
    operation: "sampanVerifyAuditLog",
    method: "GET",
    path: `${api}/audit/verify`,
    access: { system: "audit-log:list" },
    schema: { query: streamQuery, reply: auditCheckSchema },
    handle: verify,
  }),
];

/**
 * The projects whose events the caller may read, each with its first sequence number
 * (base/events/event-index.ts). Null means all events.
 */
type Projects = ReadonlyMap<
  ProjectName,
  { firstSeq: number; repositories: RepositoryFilter }
> | null;

async function projectsOf(
  reader: Reader,
  { identity, project, repositories }: Admitted,
): Promise<Projects> {
  if (project !== null) return withFirstSeqs(reader, [{ name: project.name, repositories }]);
  const subject = await subjectIn(reader, identity, null);
  if (mayInSystem(subject, "audit-log:list")) return null;
  const readable = await reachableProjects(reader, identity, ["log:list"]);
  return withFirstSeqs(reader, readable.slice(0, projectsReadMax));
}

async function withFirstSeqs(
  reader: Reader,
  projects: readonly FilteredProject[],
): Promise<Projects> {
  const seqs = await firstSeqsOf(
    reader,
    projects.map(({ name }) => name),
  );
  return new Map(
    projects.map(({ name, repositories }) => [
      name,
      { firstSeq: seqs.get(name) ?? Infinity, repositories },
    ]),
  );
}

/** A caller that may read the logs of all projects gets at most this many projects. */
const projectsReadMax = 10_000;

/** `op_desc` and `op_result` are Harbor's columns; the two before them are the names in a response. */
const fields = [
  "username",
  "operation",
  "resource_type",
  "resource",
  "op_time",
  "id",
  "project_id",
  "operation_description",
  "operation_result",
  "op_desc",
  "op_result",
] as const;

const sortFields = {
  id: (event: LogEvent) => event.seq,
  op_time: (event: LogEvent) => event.seq,
  creation_time: (event: LogEvent) => event.seq,
  username: (event: LogEvent) => event.actor,
  operation: (event: LogEvent) => auditTermsOf(event).operation,
  resource_type: (event: LogEvent) => auditTermsOf(event).resourceType,
  resource: (event: LogEvent) => auditTermsOf(event).resource,
};

/** The filter fields that the event index covers. */
const termKinds: Readonly<Record<string, EventTerm["kind"]>> = {
  username: "user",
  operation: "operation",
  resource_type: "resource-type",
};

/** Combines the filter `q` with the projects that the caller may read. */
async function parseSearch(reader: Reader, caller: Admitted, q: string | undefined) {
  const conditions = parseFilter(q, fields);
  if (!conditions.ok) return conditions;
  const span = spanOf(conditions.value);
  if (!span.ok) return span;
  const narrowed = await narrowToProject(
    reader,
    await projectsOf(reader, caller),
    conditions.value,
  );
  if (!narrowed.ok) return narrowed;
  const projects = narrowed.value;
  return ok({ projects, filter: { ...span.value, ...wantedOf(conditions.value, projects) } });
}

async function list(
  context: Context,
  request: ApiRequest<unknown, ListQuery>,
): Promise<ListReply<ApiEvent>> {
  const { query } = request;
  const before = query.before ?? null;
  return read(context, async (reader) => {
    const parsed = await parseSearch(reader, request, query.q);
    if (!parsed.ok) return failed("bad-request", parsed.error);
    const { projects, filter } = parsed.value;
    if (projects?.size === 0) return pagedReply(request.url, query, { total: 0, body: [] });
    const search = { ...filter, before };
    const show = await viewFor(reader, request.identity);
    const order = orderOf(query.sort);
    if (order !== "newest-first") {
      const page = await sortedEvents(reader, search, { order, query });
      if (!page.ok) return failed("bad-request", page.error);
      const { events, total } = page.value;
      return pagedReply(request.url, query, { total, body: events.map(show) });
    }
    const found = await searchEvents(reader, {
      ...search,
      skip: before === null ? (query.page - 1) * query.page_size : 0,
      limit: query.page_size,
    });
    const shown = query.page * query.page_size;
    const passed = before === null ? 0 : shown - query.page_size;
    // If the search stopped early, report at least one more page.
    const total = found.isWhole ? passed + found.total : Math.max(passed + found.total, shown + 1);
    const next = found.next === null ? {} : { next: found.next };
    return pagedReply(request.url, query, { total, body: found.events.map(show), ...next });
  });
}

async function exportLog(
  context: Context,
  request: ApiRequest<unknown, ExportQuery>,
  { files }: AuditDeps,
): Promise<ApiReply> {
  const { format, after = 0 } = request.query;
  const parsed = await read(context, (reader) => parseSearch(reader, request, request.query.q));
  if (!parsed.ok) return failed("bad-request", parsed.error);
  const { projects, filter } = parsed.value;
  async function* pages(): AsyncGenerator<ApiEvent[]> {
    if (projects?.size === 0) return;
    for await (const events of walkEvents(context.store, { ...filter, before: null }, after)) {
      const show = await viewAgain(context, request, projects);
      if (show === null) throw new Error("cannot finish the export: the client has lost access");
      yield events.map(show);
    }
  }
  const body = files.open(actorOf(request.identity), format, pages());
  if (body === null) {
    return failed("unavailable", "too many audit log exports are running; try again later", {
      "Retry-After": "10",
    });
  }
  const headers = {
    "Content-Type": exportFormats[format].type,
    "Content-Disposition": `attachment; filename="audit-log.${format}"`,
    "Cache-Control": "no-store",
  };
  return { status: 200, headers, body };
}

type Order = "newest-first" | "oldest-first" | ((a: LogEvent, b: LogEvent) => number);

function orderOf(sort: string | undefined): Order {
  const [first] = parseSortKeys(sort, Object.keys(sortFields));
  if (first === undefined) return "newest-first";
  const isByTime = ["id", "op_time", "creation_time"].includes(first.field);
  if (!isByTime) return comparatorOf(sort, sortFields);
  return first.descending ? "newest-first" : "oldest-first";
}

/**
 * Returns a page in another order than the log's. Oldest first works at any size if the index can
 * count the matches. Any other order sorts in memory, and is limited to `comparedMax` events.
 */
async function sortedEvents(
  reader: Snapshot,
  search: Omit<EventSearch, "skip" | "limit">,
  { order, query }: { readonly order: Exclude<Order, "newest-first">; readonly query: ListQuery },
): Promise<Result<Pick<FoundEvents, "events" | "total">, string>> {
  const skip = (query.page - 1) * query.page_size;
  const { total, isWhole } = await searchEvents(reader, { ...search, skip: 0, limit: 0 });
  if (!isWhole || (order !== "oldest-first" && total > comparedMax)) {
    return err(
      `cannot sort by ${query.sort}: the search covers more than ${comparedMax} audit entries; ` +
        "narrow it with q=op_time=[from~to], or sort by -op_time",
    );
  }
  if (order === "oldest-first") {
    const end = Math.max(0, total - skip);
    const start = Math.max(0, end - query.page_size);
    const { events } = await searchEvents(reader, { ...search, skip: start, limit: end - start });
    return ok({ total, events: events.toReversed() });
  }
  const { events } = await searchEvents(reader, { ...search, skip: 0, limit: total });
  return ok({ total, events: events.toSorted(order).slice(skip, skip + query.page_size) });
}

/** Applies the condition `project_id=NUMBER` to the projects that the caller can read. */
async function narrowToProject(
  reader: Reader,
  readable: Projects,
  conditions: readonly Condition[],
): Promise<Result<Projects, string>> {
  const [condition, ...more] = conditions.filter(({ field }) => field === "project_id");
  if (condition === undefined) return ok(readable);
  if (more.length > 0 || condition.type !== "is" || !/^[1-9]\d{0,8}$/.test(condition.value)) {
    return err("project_id in q must be the ID of one project");
  }
  const names = [...(await findProjectNames(reader, [Number(condition.value)])).values()];
  if (readable !== null) return ok(new Map([...readable].filter(([name]) => names.includes(name))));
  return ok(
    await withFirstSeqs(
      reader,
      names.map((name) => ({ name, repositories: allRepositories })),
    ),
  );
}

function wantedOf(
  conditions: readonly Condition[],
  projects: Projects,
): Pick<EventSearch, "terms" | "holds"> {
  const terms: EventTerm[] = [];
  const others: Condition[] = [];
  for (const condition of conditions) {
    const kind = termKinds[condition.field];
    if (kind !== undefined && condition.type === "is") terms.push({ kind, word: condition.value });
    else if (!["op_time", "project_id"].includes(condition.field)) others.push(condition);
  }
  const [only] = projects?.keys() ?? [];
  const isOne = projects?.size === 1 && only !== undefined;
  if (isOne) terms.push({ kind: "project", word: only });
  const isOpen = projects === null || (isOne && projects.get(only)?.repositories.all === true);
  if (isOpen && others.length === 0) return { terms, holds: null };
  const holds = (event: LogEvent) =>
    (isOpen || isIn(projects, event)) && matches(others, filteredOf(event));
  return { terms, holds };
}

function isIn(projects: Projects, event: LogEvent): boolean {
  if (projects === null) return true;
  const project = projectOfEvent(event);
  const readable = project === null ? undefined : projects.get(project);
  if (readable === undefined || event.seq < readable.firstSeq) return false;
  // An event of the project as a whole may name any repository, or count their bytes.
  return (
    readable.repositories.all ||
    (!("project" in event) && "repository" in event && readable.repositories.has(event.repository))
  );
}

/** Like `isIn` for a stream. Drops a project at its deletion, because its name may be reused. */
function follows(projects: Projects): (event: LogEvent) => boolean {
  const open = projects === null ? null : new Map(projects);
  return (event) => {
    const isOpen = isIn(open, event);
    if (
      event.type === "project.deleted" &&
      event.seq >= (open?.get(event.project)?.firstSeq ?? 0)
    ) {
      open?.delete(event.project);
    }
    return isOpen && !isExcluded(event);
  };
}

function filteredOf(event: LogEvent): Filtered {
  const entry = apiEvent(event);
  return {
    ...entry,
    op_desc: entry.operation_description ?? "",
    op_result: entry.operation_result ?? true,
  };
}

function spanOf(
  conditions: readonly Condition[],
): Result<Pick<EventSearch, "fromMs" | "toMs">, string> {
  let fromMs: number | null = null;
  let toMs: number | null = null;
  for (const condition of conditions.filter(({ field }) => field === "op_time")) {
    if (condition.type === "above" || condition.type === "below") {
      const momentMs = momentOf(condition.value) ?? 0;
      if (condition.type === "above") fromMs = momentMs + 1;
      else toMs = momentMs - 1;
      continue;
    }
    if (condition.type !== "between") return err("op_time in q must be a range: [from~to]");
    const from = readMoment(condition.from);
    const to = readMoment(condition.to);
    if (Number.isNaN(from) || Number.isNaN(to)) {
      return err("invalid time for op_time in q; use a valid date in the form 2026-01-31 08:00:00");
    }
    fromMs = from ?? fromMs;
    toMs = to ?? toMs;
  }
  return ok({ fromMs, toMs });
}

/** Returns NaN if the text is not a valid time. */
function readMoment(text: string | null): number | null {
  return text === null ? null : (momentOf(text) ?? Number.NaN);
}

/** Harbor's event type names, as used in the parameters of a purge. */
const eventTypes = [
  "create_artifact",
  "delete_artifact",
  "pull_artifact",
  "create_project",
  "update_project",
  "delete_project",
  "delete_repository",
  "create_user",
  "update_user",
  "delete_user",
  "disable_user",
  "enable_user",
  "login_user",
  "logout_user",
  "create_member",
  "update_member",
  "delete_member",
  "create_robot",
  "update_robot",
  "delete_robot",
  "update_configuration",
] as const;

async function stream(
  context: Context,
  request: ApiRequest<unknown, StreamQuery>,
  { streams }: AuditDeps,
): Promise<ApiReply> {
  const lastId = Number(request.headers["last-event-id"] ?? Number.NaN);
  const after =
    Number.isSafeInteger(lastId) && lastId >= 0 ? lastId : (request.query.after ?? null);
  const projects = await read(context, (reader) => projectsOf(reader, request));
  const user = actorOf(request.identity);
  let show = await read(context, (reader) => viewFor(reader, request.identity));
  const body = await streams.open({
    user,
    after,
    holds: follows(projects),
    show: (event) => show(event),
    mayStill: async () => {
      const current = await viewAgain(context, request, projects);
      show = current ?? show;
      return current !== null;
    },
  });
  if (body === null) {
    return failed("unavailable", "too many open event streams; try again later", {
      "Retry-After": "10",
    });
  }
  const headers = { "Content-Type": "text/event-stream", "Cache-Control": "no-store" };
  // A buffering proxy would delay the events.
  return { status: 200, headers: { ...headers, "X-Accel-Buffering": "no" }, body };
}

/** Authorizes a streaming response again. Returns null if the caller has lost access to a project. */
async function viewAgain(
  context: Context,
  request: ApiRequest,
  projects: Projects,
): Promise<ShowEvent | null> {
  const admitted = await request.admitAgain();
  if (admitted === null) return null;
  return read(context, async (reader) =>
    (await covers(reader, admitted, projects)) ? viewFor(reader, admitted.identity) : null,
  );
}

/** Returns true if the caller may still read all projects of `before`, ignoring deleted ones. */
async function covers(reader: Reader, admitted: Admitted, before: Projects): Promise<boolean> {
  const now = await projectsOf(reader, admitted);
  if (now === null || before === null) return now === null;
  const lost = [...before].flatMap(([project, { repositories }]) => {
    const left = now.get(project)?.repositories;
    return left !== undefined && coversLimit(left, limitOf(repositories)) ? [] : project;
  });
  return (await findProjects(reader, lost)).length === 0;
}

/** Events per request, about 10 ms of work. */
const verifiedMax = 2_000;

async function verify(
  context: Context,
  request: ApiRequest<unknown, StreamQuery>,
): Promise<ApiReply<ApiAuditCheck>> {
  const after = request.query.after ?? 0;
  const body = await read(context, async (reader): Promise<ApiAuditCheck | null> => {
    const from = after === 0 ? chainStart : await readLink(reader, after);
    if (from === null) return null;
    const check = await verifyEvents(reader, from, verifiedMax);
    if (check.type === "broken") {
      return { checked: check.checked, last: null, done: true, broken: check.seq };
    }
    const { seq, hash } = check.last;
    const last = { seq, hash: Buffer.from(hash).toString("hex") };
    return { checked: check.checked, last, done: check.done, broken: null };
  });
  if (body === null)
    return failed("not-found", `cannot continue the verification: event ${after} not found`);
  return reply(200, body);
}
