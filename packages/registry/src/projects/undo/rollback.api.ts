// The route that points a tag at an earlier digest. It selects the digest; the write is a restore, and
// therefore a push, which fails if the tag has changed in the meantime.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import { type Digest, digestHex } from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  failed,
  projectIn,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  isoTime,
  type TagRollback,
  type TagRollbackRequest,
  tagRollbackRequestSchema,
  tagRollbackSchema,
} from "../../base/index.ts";
import {
  type ArtifactContent,
  type History,
  type HistoryParams,
  historyAt,
  historyParams,
  repositoryPath,
  stateAtTime,
} from "../../content/index.ts";
import { restoreArtifact } from "./restore/artifact.ts";
import { describeFailure } from "./restore/failure.ts";
import { mayDeleteIn } from "./restore/restore.api.ts";
import { restoreWarnings } from "./restore/warnings.ts";

export const rollbackRoute = route({
  operation: "sampanRollbackTag",
  method: "POST",
  path: `${repositoryPath}/tags/:tag/rollback`,
  access: { project: "repository:push" },
  audit: "tag",
  schema: { params: historyParams, body: tagRollbackRequestSchema, reply: tagRollbackSchema },
  handle: rollBack,
});

async function rollBack(
  context: Context,
  request: ApiRequest<HistoryParams, unknown, TagRollbackRequest>,
  artifactContent: ArtifactContent,
): Promise<ApiReply<TagRollback>> {
  const { body } = request;
  const project = projectIn(request);
  if (project.registryId !== undefined) {
    return failed("denied", `cannot roll back a tag in the proxy cache project ${project.name}`);
  }
  // A misspelled field must not select the previous digest.
  const fields = Object.keys(tagRollbackRequestSchema.properties);
  if (Object.keys(body).some((name) => !fields.includes(name))) {
    return failed("bad-request", `a rollback takes only the fields ${fields.join(", ")}`);
  }
  if (body.digest !== undefined && body.time !== undefined) {
    return failed("bad-request", "a rollback takes either a digest or a time");
  }
  if ((body.digest ?? body.time ?? body.expected_digest) === undefined) {
    return failed("bad-request", "a rollback needs a digest, a time or expected_digest");
  }
  const plan = await read(context, async (reader) => {
    const history = await historyAt(reader, request);
    if (!history.ok) return history;
    const target = await selectTarget(reader, history.value, body);
    return target.ok ? ok({ ...history.value, digest: target.value }) : target;
  });
  if (!plan.ok) return plan.error;
  const { repository, tag, name, current, digest } = plan.value;
  const done = (outcome: Pick<TagRollback, "changed" | "restored" | "warnings">) =>
    reply<TagRollback>(200, { repository, tag, digest, previous_digest: current, ...outcome });
  if (digest === current) return done({ changed: false, restored: false, warnings: [] });
  if (body.expected_digest !== undefined && body.expected_digest !== (current ?? "")) {
    return failed(
      "conflict",
      `cannot roll back ${name}: it has changed, and is now ${current ?? "deleted"}`,
    );
  }
  const { env, store } = context;
  const actor = actorOf(request.identity);
  const mayDelete = await mayDeleteIn(context, request.identity, project, repository);
  const restored = await restoreArtifact(
    { env, store, artifactContent, actor, cause: { type: "rollback" }, mayDelete },
    { project, repository, digest, tags: [{ tag, expected: current }] },
  );
  if (!restored.ok) {
    const { kind, message } = describeFailure(restored.error);
    return failed(kind, `cannot roll back ${name} to ${digest}: ${message}`);
  }
  const { isRevived, lacksWithdrawn } = restored.value;
  const what = {
    repository,
    nowMs: env.clock.now(),
    isRevived,
    lacksWithdrawn,
    hasUntagged: false,
  };
  const warnings = await read(context, (reader) => restoreWarnings(reader, project, what));
  return done({ changed: true, restored: isRevived, warnings });
}

type Target = Promise<Result<Digest, ApiReply>>;

async function selectTarget(reader: Reader, history: History, request: TagRollbackRequest): Target {
  if (request.digest !== undefined) return findDigest(history, request.digest);
  if (request.time === undefined) return findPrevious(history, request.expected_digest);
  const state = await stateAtTime(reader, history, request.time);
  if (!state.ok) return state;
  const { digest, sinceMs } = state.value;
  if (digest !== null) return ok(digest);
  const message = `tag ${history.name} did not exist then: it was deleted at ${isoTime(sinceMs)}`;
  return err(failed("not-found", message));
}

async function findPrevious(
  { name, current, newest, pastStates }: History,
  expected?: string,
): Target {
  const { cause, previous } = newest.change ?? {};
  const isRepeated = cause?.type === "rollback" && (previous?.digest ?? "") === expected;
  if (isRepeated && current !== null) return ok(current);
  for await (const { digest } of pastStates()) {
    if (digest !== null && digest !== current) return ok(digest);
  }
  return err(failed("not-found", `cannot roll back ${name}: its history has no earlier digest`));
}

async function findDigest({ name, pastStates }: History, text: string): Target {
  const start = text.trim().toLowerCase();
  if (!/^(?:sha(?:256|512):)?[\da-f]{6,}$/.test(start)) {
    const message = `${JSON.stringify(text)} is not a digest, or at least its first 6 digits`;
    return err(failed("bad-request", message));
  }
  let found: Digest | null = null;
  for await (const { digest } of pastStates()) {
    if (digest === null || digest === found) continue;
    if (!digest.startsWith(start) && !digestHex(digest).startsWith(start)) continue;
    if (found !== null)
      return err(failed("bad-request", `${start} matches both ${found} and ${digest}`));
    found = digest;
  }
  if (found !== null) return ok(found);
  return err(failed("not-found", `the history of ${name} has no digest ${start}`));
}
