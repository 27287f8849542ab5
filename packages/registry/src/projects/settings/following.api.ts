// The routes by which registries exchange the rules of projects, and by which a project follows them.

import { err, ok } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  projectIn,
  projectParams,
  read,
  reply,
  route,
  subjectIn,
} from "../../access/index.ts";
import {
  type ApiRulesOffer,
  type ApiRulesReceipt,
  findProject,
  findProjectById,
  followingSchema,
  followRequestSchema,
  mayInProject,
  type Project,
  parseProjectName,
  projectRulesSchema,
  repositoriesFor,
  rulesOfferSchema,
  rulesReceiptSchema,
  runTransaction,
  type Visibility,
} from "../../base/index.ts";
import {
  beginFollowing,
  follow,
  type Offer,
  type OfferRefusal,
  readAsSource,
  readFollowing,
  receive,
  requiresSignatures,
  stopFollowing,
  wire,
} from "../../remote/index.ts";
import { createFromRequest, nameRule } from "../lifecycle/projects.api.ts";
import { denyVisibility } from "./visibility.api.ts";

const following = "/api/v2.0/projects/:project/following";

export const rulesRoutes = [
  route({
    operation: "sampanGetProjectRules",
    method: "GET",
    path: "/api/v2.0/projects/:project/rules",
    access: { project: "repository:pull", filtered: true },
    schema: { params: projectParams, reply: projectRulesSchema },
    async handle(context, request) {
      const project = projectIn(request);
      const [source, subject] = await read(context, (reader) =>
        Promise.all([
          readAsSource(reader, project),
          subjectIn(reader, request.identity, project.name),
        ]),
      );
      // If signatures are required, a caller that can pull already sees in them who signs.
      const showsSigners =
        requiresSignatures(source.rules) || mayInProject(subject, project, "member:list");
      return reply(200, { ...wire.format(source), ...(!showsSigners && { signers: [] }) });
    },
  }),
  route({
    operation: "sampanOfferProjectRules",
    method: "PUT",
    path: "/api/v2.0/replication/rules",
    access: "user",
    // A source repeats its rules, so only the changes are logged.
    audit: null,
    schema: { body: rulesOfferSchema, reply: rulesReceiptSchema },
    handle: takeOffer,
  }),
  route({
    operation: "sampanGetProjectFollowing",
    method: "GET",
    path: following,
    access: { project: "member:list" },
    schema: { params: projectParams, reply: followingSchema },
    handle: async (context, request) =>
      reply(200, await read(context, (reader) => readFollowing(reader, projectIn(request)))),
  }),
  route({
    operation: "sampanFollowSources",
    method: "PUT",
    path: following,
    access: { project: "project:update" },
    audit: "project",
    record: { operation: "sampanGetProjectFollowing" },
    schema: { params: projectParams, body: followRequestSchema },
    async handle(context, request) {
      const project = projectIn(request);
      if (project.registryId !== undefined || project.virtualOf !== undefined) {
        const cause = "a proxy cache or a virtual project is no destination of replication";
        return failed("bad-request", `project ${project.name} cannot follow a source: ${cause}`);
      }
      // A source can make the project public, so the visibility follows only if the caller may do that.
      const denied = await denyVisibility(context, request.identity, project, { public: true });
      const by = {
        ...byOf(context, request),
        account: request.body.account,
        own: request.body.own,
        keepsVisibility: denied !== null,
      };
      return change(context, project, (at, current) => follow(at, current, by));
    },
  }),
  route({
    operation: "sampanStopFollowingSources",
    method: "DELETE",
    path: following,
    access: { project: "project:update" },
    audit: "project",
    record: { operation: "sampanGetProjectFollowing" },
    schema: { params: projectParams },
    handle: (context, request) =>
      change(context, projectIn(request), (transaction, project) =>
        stopFollowing(transaction, project, byOf(context, request)),
      ),
  }),
];

const byOf = ({ env }: Context, { identity }: ApiRequest) => ({
  actor: actorOf(identity),
  nowMs: env.clock.now(),
});

async function change(
  { store }: Context,
  { id, name }: Project,
  write: (transaction: Transaction, project: Project) => Promise<void>,
): Promise<ApiReply> {
  const done = await runTransaction<boolean>(store, async (transaction) => {
    const project = await findProjectById(transaction, id);
    if (project !== null) await write(transaction, project);
    return ok(project !== null);
  });
  if (!done.ok) return commitFailed(done.error);
  return done.value ? reply(200, null) : failed("not-found", `project ${name} not found`);
}

async function takeOffer(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiRulesOffer>,
): Promise<ApiReply<ApiRulesReceipt>> {
  const { body, identity } = request;
  const name = parseProjectName(body.project_name);
  if (name === null) return failed("bad-request", nameRule);
  const parsed = await wire.parse(body.source);
  if (!parsed.ok) return failed("bad-request", `cannot follow the rules: ${parsed.error}`);
  const source = parsed.value;
  const by = byOf(context, request);
  const offerFor = async (project: Project | null): Promise<Offer> => {
    const subject = await read(context, (reader) => subjectIn(reader, identity, name));
    // The project gets no visibility that the account could not give it by hand.
    const may = async (change: { public?: boolean; internal?: boolean }) =>
      (await denyVisibility(context, identity, project, change)) === null;
    let visibility: Visibility = source.rules.visibility;
    if (visibility === "public" && !(await may({ public: true }))) visibility = "internal";
    if (visibility === "internal" && !(await may({ internal: true }))) visibility = "private";
    return {
      ...by,
      source: { ...source, rules: { ...source.rules, visibility }, through: `account ${by.actor}` },
      sender: {
        mayUpdate: mayInProject(subject, project, "project:update"),
        mayPush: !repositoriesFor(subject, project, "repository:push").none,
      },
      creation: { owner: by.actor, sinceMs: body.since },
      reducesIndexes: body.reduces_indexes === true,
    };
  };
  const unchanged = { changed: false, unenforced: [] };
  let project = await read(context, (reader) => findProject(reader, name));
  if (project === null) {
    if (body.create !== true) return reply(200, unchanged);
    const offer = await offerFor(null);
    const created = await createFromRequest(
      context,
      { ...request, body: { project_name: name, use_defaults: "settings" } },
      (transaction, added) => beginFollowing(transaction, added, offer),
    );
    if (created.status === 201)
      return reply(200, { ...unchanged, needs_whole_indexes: requiresSignatures(source.rules) });
    project = await read(context, (reader) => findProject(reader, name));
    if (project === null) return created;
  }
  const { id } = project;
  const offer = await offerFor(project);
  const received = await runTransaction<ApiRulesReceipt, OfferRefusal>(
    context.store,
    async (at) => {
      const current = await findProjectById(at, id);
      if (current !== null) return await receive(at, current, offer);
      return err({ code: "refused", message: `project ${name} was deleted meanwhile` });
    },
  );
  if (received.ok) return reply(200, received.value);
  const { error } = received;
  return error.code === "refused" ? failed("precondition", error.message) : commitFailed(error);
}
