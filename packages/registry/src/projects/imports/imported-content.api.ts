// The routes through which an import stores what a push cannot carry, finds what it has yet to
// push, and repeats deletions. They are no pulls, so pull policies do not apply. Only administrators may
// call them, because an earlier push time can make retention delete an artifact.

import { err, ok, type Result } from "@sampan/env";
import { parseDigest, parseRepositoryName, parseTag, type RepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiImportedArtifact,
  type ApiImportedContent,
  type ApiImportedDeletion,
  type ApiImportedDeletionRequest,
  type ApiImportState,
  type ApiImportStates,
  importedContentSchema,
  importedDeletionRequestSchema,
  importedDeletionSchema,
  importedReferencesQuerySchema,
  importedReferencesSchema,
  importedTagsMax,
  importStatesSchema,
  projectOf,
} from "../../base/index.ts";
import {
  deleteImportedArtifact,
  deleteImportedRepository,
  deleteImportedTag,
} from "./deletions.store.ts";
import { listImportedDigests, listImportedTags, readTagStates } from "./references.store.ts";
import { applyUpdate, planArtifact, planRepository, type SourceArtifact } from "./updates.store.ts";

const path = "/api/v2.0/system/imported-content";

export const importedContentRoutes = [
  route({
    operation: "sampanUpdateImportedContent",
    method: "PUT",
    path,
    access: { system: "configuration:update" },
    audit: "artifact",
    schema: { body: importedContentSchema, reply: importStatesSchema },
    handle: update,
  }),
  route({
    operation: "sampanListImportedContent",
    method: "GET",
    path,
    access: { system: "configuration:read" },
    schema: { query: importedReferencesQuerySchema, reply: importedReferencesSchema },
    async handle(context, { query }) {
      const repository = parseRepository(query.repository);
      if (!repository.ok) return repository.error;
      const { type, after = null } = query;
      return read(context, async (reader) => {
        if (type === "tag")
          return reply(200, await listImportedTags(reader, repository.value, after));
        const digest = after === null ? ok(null) : parseDigest(after);
        if (!digest.ok) return failed("bad-request", `invalid digest ${after}`);
        return reply(200, await listImportedDigests(reader, repository.value, digest.value));
      });
    },
  }),
  route({
    operation: "sampanDeleteImportedContent",
    method: "PUT",
    path: `${path}/deletions`,
    access: { system: "configuration:update" },
    audit: "artifact",
    schema: { body: importedDeletionRequestSchema, reply: importedDeletionSchema },
    handle: remove,
  }),
];

/** Each artifact has its own transaction. A request that is repeated changes nothing more. */
async function update(
  context: Context,
  { body, identity }: ApiRequest<unknown, unknown, ApiImportedContent>,
): Promise<ApiReply<ApiImportStates>> {
  const repository = parseRepository(body.repository);
  if (!repository.ok) return repository.error;
  const sources = parseArtifacts(body.artifacts ?? []);
  if (!sources.ok) return failed("bad-request", sources.error);
  const { store, env } = context;
  const run = { repository: repository.value, actor: actorOf(identity), nowMs: env.clock.now() };
  const options = { isDryRun: body.dry_run === true };
  const states: ApiImportState[] = [];
  for (const source of sources.value) {
    const state = await applyUpdate(store, (reader) => planArtifact(reader, run, source), options);
    if (!state.ok) return commitFailed(state.error);
    states.push(state.value);
  }
  const tags = await read(context, (reader) =>
    Promise.all(sources.value.map((source) => readTagStates(reader, run, source))),
  );
  const artifacts = states.map((state, index) => ({ state, tags: tags[index] ?? [] }));
  if (body.details === undefined) return reply(200, { artifacts });
  const { description, pull_count: pullCount, created_ms: createdMs } = body.details;
  const source = { description, pullCount, createdMs };
  const state = await applyUpdate(store, (reader) => planRepository(reader, run, source), options);
  return state.ok ? reply(200, { artifacts, details: state.value }) : commitFailed(state.error);
}

async function remove(
  { store, env }: Context,
  { body, identity }: ApiRequest<unknown, unknown, ApiImportedDeletionRequest>,
): Promise<ApiReply<ApiImportedDeletion>> {
  const repository = parseRepository(body.repository);
  if (!repository.ok) return repository.error;
  const what = {
    repository: repository.value,
    actor: actorOf(identity),
    nowMs: env.clock.now(),
    isDryRun: body.dry_run === true,
    detaches: body.detach === true,
  };
  const { reference } = body;
  const [digest, tag] = [parseDigest(reference ?? ""), parseTag(reference ?? "")];
  if (reference !== undefined && !digest.ok && !tag.ok)
    return failed("bad-request", `invalid reference ${reference}`);
  const deleted = await (digest.ok
    ? deleteImportedArtifact(store, what, digest.value)
    : tag.ok
      ? deleteImportedTag(store, what, tag.value)
      : deleteImportedRepository(store, what));
  return deleted.ok ? reply(200, deleted.value) : commitFailed(deleted.error);
}

function parseRepository(text: string): Result<RepositoryName, ApiReply> {
  const name = parseRepositoryName(text);
  if (name.ok && projectOf(name.value) !== null) return name;
  return err(failed("bad-request", `invalid repository name ${text}`));
}

function parseArtifacts(given: readonly ApiImportedArtifact[]): Result<SourceArtifact[], string> {
  if (given.flatMap(({ tags }) => tags).length > importedTagsMax) {
    return err(`a request can have at most ${importedTagsMax} tags`);
  }
  const artifacts: SourceArtifact[] = [];
  for (const each of given) {
    const digest = parseDigest(each.digest);
    if (!digest.ok) return err(`invalid digest ${each.digest}`);
    const tags = [];
    for (const { name, pushed_ms: pushedMs, pulled_ms: pulledMs } of each.tags) {
      const tag = parseTag(name);
      if (!tag.ok) return err(`invalid tag ${name}`);
      tags.push({ tag: tag.value, pushedMs, pulledMs });
    }
    const { pushed_ms: pushedMs, pulled_ms: pulledMs, label_ids: labelIds } = each;
    artifacts.push({ digest: digest.value, pushedMs, pulledMs, labelIds, tags });
  }
  return ok(artifacts);
}
