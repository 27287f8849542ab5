// The routes by which registries exchange their blocks.

import type { Reader } from "@sampan/kv/txn";
import {
  actorOf,
  commitFailed,
  compileLazily,
  failed,
  projectIn,
  projectParams,
  read,
  reply,
  route,
  subjectIn,
} from "../../access/index.ts";
import {
  type ApiBlockPage,
  blockOfferSchema,
  blockPageQuery,
  blockPageSchema,
  findProject,
  limitOf,
  mayInProject,
  mayInSystem,
  type Project,
  parseProjectName,
  type RepositoryFilter,
  repositoriesFor,
  type Subject,
} from "../../base/index.ts";
import { followers } from "../replication/rules/tables.store.ts";
import { readListState, readPages } from "./pages.store.ts";
import { takePage } from "./receive.store.ts";

const validate = compileLazily({ schema: blockPageSchema, method: "GET", url: "" });

export function isBlockPage(json: unknown): json is ApiBlockPage {
  return validate(json) === true;
}

interface Offering {
  readonly subject: Subject;
  readonly actor: string;
  readonly project: Project;
  readonly writable: RepositoryFilter;
}

/** A block withdraws an image, so the right to push is enough only for the account that a project follows. */
async function findBlockable(
  reader: Reader,
  { subject, actor, project, writable }: Offering,
): Promise<RepositoryFilter> {
  const deletable = repositoriesFor(subject, project, "artifact:delete");
  const isTrusted =
    deletable.all ||
    mayInProject(subject, project, "project:update") ||
    (await followers.readable.get(reader, project.id))?.account === actor;
  return isTrusted ? writable : deletable;
}

export const blockExchangeRoutes = [
  route({
    operation: "sampanGetProjectBlocks",
    method: "GET",
    path: "/api/v2.0/projects/:project/blocks",
    access: { project: "repository:pull", filtered: true },
    schema: { params: projectParams, query: blockPageQuery, reply: blockPageSchema },
    handle: (context, request) =>
      read(context, async (reader) => {
        const { after = "", unless } = request.query;
        const subject = await subjectIn(reader, request.identity, null);
        const view = {
          project: projectIn(request).name,
          repositories: request.repositories,
          hasForeign: mayInSystem(subject, "block:list"),
        };
        const { state } = await readListState(reader, view);
        const [page = { state, after, until: "", only_adds: true, blocks: [] }] =
          state === unless ? [] : await readPages(reader, view, after);
        return reply<ApiBlockPage>(200, page);
      }),
  }),
  route({
    operation: "sampanOfferBlocks",
    method: "PUT",
    path: "/api/v2.0/replication/blocks",
    access: "user",
    // A source repeats its blocks, so only the changes are logged.
    audit: null,
    evenReadOnly: true,
    schema: { body: blockOfferSchema },
    async handle(context, { body, identity }) {
      const name = parseProjectName(body.project_name);
      if (name === null) return failed("bad-request", "invalid project name");
      const [project, subject] = await read(context, (reader) =>
        Promise.all([findProject(reader, name), subjectIn(reader, identity, name)]),
      );
      const writable = repositoriesFor(subject, project, "repository:push");
      const actor = actorOf(identity);
      // No account pushes to a proxy cache, whatever its role there.
      if (writable.none || project?.registryId !== undefined)
        return failed(
          "precondition",
          `cannot take the blocks: ${actor} may not push to project ${name}`,
        );
      if (project === null) return reply(200, null);
      const blockable = await read(context, (reader) =>
        findBlockable(reader, { subject, actor, project, writable }),
      );
      if (blockable.none)
        return failed(
          "precondition",
          `cannot take the blocks: ${actor} may not delete artifacts in project ${name}`,
        );
      const scope = { prefix: `${name}/`, origin: body.origin, patterns: limitOf(blockable) };
      const sender = { ...scope, source: `account ${actor}`, actor };
      const taken = await takePage(context.env, context.store, sender, body.page);
      if (taken.ok) return reply(200, null);
      const { error } = taken;
      return error.code === "full" ? failed("precondition", error.message) : commitFailed(error);
    },
  }),
];
