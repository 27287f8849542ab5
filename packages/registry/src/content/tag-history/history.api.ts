// The route that lists the history of a tag. The tag and its repository need not exist any more.

import { err, ok, type Result } from "@sampan/env";
import { parsePrintedDate } from "@sampan/env/parse";
import type { Reader, Snapshot } from "@sampan/kv/txn";
import { type Digest, parseTag, type RepositoryName } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  authorize,
  type Context,
  failed,
  type PageQuery,
  pagedReply,
  pageQuery,
  projectIn,
  read,
  route,
} from "../../access/index.ts";
import {
  arrayOf,
  changeCauseOf,
  isoTime,
  type TagHistoryEntry,
  tagHistoryEntrySchema,
} from "../../base/index.ts";
import {
  repositoryIn,
  repositoryParams,
  repositoryPath,
  tagParams,
} from "../artifacts/path-params.api.ts";
import { manifestLinks, tagRecords } from "../manifests/manifest-records.ts";
import { pathOf } from "../trash/entries/keys.store.ts";
import { findNewestEntry } from "../trash/entries/search.store.ts";
import type { ProjectTag } from "./changes.store.ts";
import { completeSinceMs } from "./horizon.store.ts";
import {
  changesRange,
  type PastState,
  type PastStates,
  readChanges,
  stateAt,
  statesOf,
} from "./past-states.store.ts";

export const historyParams = {
  type: "object",
  required: ["project", "repository", "tag"],
  properties: { ...repositoryParams.properties, tag: tagParams.properties.tag },
} as const;
export type HistoryParams = XStatic<typeof historyParams>;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    page: pageQuery.page,
    page_size: pageQuery.page_size,
    at: { type: "string", maxLength: 64 },
  },
} as const;

export const historyRoute = route({
  operation: "sampanListTagHistory",
  method: "GET",
  path: `${repositoryPath}/tags/:tag/history`,
  access: { project: "tag:list" },
  schema: { params: historyParams, query: listQuery, reply: arrayOf(tagHistoryEntrySchema) },
  async handle(context, request) {
    const { query, url } = request;
    const showsUsers = await maySeeUsers(context, request);
    return read(context, async (reader) => {
      const history = await historyAt(reader, request);
      if (!history.ok) return history.error;
      const at = query.at === undefined ? null : await stateAtTime(reader, history.value, query.at);
      if (at?.ok === false) return at.error;
      const { states, total } =
        at === null
          ? await readPage(reader, history.value, query)
          : { states: [at.value], total: 1 };
      const body: TagHistoryEntry[] = [];
      for (const { sinceMs, action, digest, change } of states) {
        body.push({
          time: isoTime(sinceMs),
          action,
          digest,
          previous_digest: change?.previous?.digest ?? null,
          user: showsUsers ? (change?.actor ?? null) : null,
          cause: change && changeCauseOf(change.cause),
          artifact: digest && (await locate(reader, history.value, digest)),
        });
      }
      return pagedReply(url, query, { total, body });
    });
  },
});

export interface History extends ProjectTag {
  readonly repository: RepositoryName;
  /** `PROJECT/REPOSITORY:TAG`. */
  readonly name: string;
  readonly current: Digest | null;
  readonly newest: PastState;
  pastStates(): PastStates;
}

/** Returns the history of the tag in the path, or an error response. */
export async function historyAt(
  reader: Reader,
  request: ApiRequest<HistoryParams>,
): Promise<Result<History, ApiReply>> {
  const project = projectIn(request);
  const repository = repositoryIn(project, request.params.repository);
  if (repository === null) return err(failed("bad-request", "the repository name is not valid"));
  const tag = parseTag(request.params.tag);
  if (!tag.ok) return err(failed("bad-request", "the tag name is not valid"));
  const record = await tagRecords.readable.get(reader, { repository, tag: tag.value });
  const of = { projectId: project.id, path: pathOf(repository), tag: tag.value };
  const pastStates = () => statesOf(record, readChanges(reader, of));
  const name = `${repository}:${tag.value}`;
  for await (const newest of pastStates()) {
    return ok({ ...of, repository, name, current: record?.digest ?? null, newest, pastStates });
  }
  return err(failed("not-found", `tag ${name} not found, and it has no history`));
}

/** Returns the state that was in force at the time, or an error response. */
export async function stateAtTime(
  reader: Reader,
  { projectId, name, pastStates }: History,
  time: string,
): Promise<Result<PastState, ApiReply>> {
  const atMs = parsePrintedDate(time);
  if (!atMs.ok) return err(failed("bad-request", `the time ${JSON.stringify(time)} ${atMs.error}`));
  const horizonMs = await completeSinceMs(reader, projectId);
  const found = await stateAt(pastStates(), { atMs: atMs.value, horizonMs });
  if (found.type === "known") return ok(found.state);
  const at = isoTime(atMs.value);
  const message =
    found.type === "unknown"
      ? `the digest of ${name} at ${at} is unknown: its history begins at ${isoTime(found.knownSinceMs)}`
      : `tag ${name} did not exist yet at ${at}`;
  return err(failed("not-found", message));
}

/** A public project does not reveal the names of its users. */
async function maySeeUsers(context: Context, request: ApiRequest<HistoryParams>): Promise<boolean> {
  const repository = repositoryIn(projectIn(request), request.params.repository) ?? undefined;
  const asked = { identity: request.identity, project: projectIn(request).id, isName: false };
  for (const project of ["member:list", "repository:push"] as const) {
    if ((await authorize(context, { project }, { ...asked, repository })).ok) return true;
  }
  return false;
}

/** Further from the page than this, the total counts only the recorded changes. */
const statesCountedMax = 2_000;

async function readPage(reader: Snapshot, history: History, { page, page_size }: PageQuery) {
  const end = page * page_size;
  const states: PastState[] = [];
  let total = 0;
  for await (const state of history.pastStates()) {
    if (total >= end - page_size && total < end) states.push(state);
    total += 1;
    if (total < end + statesCountedMax) continue;
    const counted = await reader.count(changesRange(history), { skip: 0, limit: 0 });
    return { states, total: Math.max(total, counted.total) };
  }
  return { states, total };
}

async function locate(reader: Reader, { projectId, path, repository }: History, digest: Digest) {
  if (await manifestLinks.has(reader, { repository, digest })) return "present";
  const entry = await findNewestEntry(reader, { projectId, path, digest, orChild: true });
  return entry === null ? "gone" : "trash";
}
