// The routes by which registries exchange their blocks.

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
  parseProjectName,
  repositoriesFor,
} from "../../base/index.ts";
import { readListState, readPages, takePage } from "./pages.store.ts";

const validate = compileLazily({ schema: blockPageSchema, method: "GET", url: "" });

export function isBlockPage(json: unknown): json is ApiBlockPage {
  return validate(json) === true;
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
        const { state } = await readListState(reader);
        const [page = { state, after, until: "", only_adds: true, blocks: [] }] =
          state === unless ? [] : await readPages(reader, projectIn(request).name, after);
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
      const scope = { prefix: `${name}/`, origin: body.origin, patterns: limitOf(writable) };
      const sender = { ...scope, source: `account ${actor}`, actor };
      const taken = await takePage(context.env, context.store, sender, body.page);
      if (taken.ok) return reply(200, null);
      const { error } = taken;
      return error.code === "full" ? failed("precondition", error.message) : commitFailed(error);
    },
  }),
];
