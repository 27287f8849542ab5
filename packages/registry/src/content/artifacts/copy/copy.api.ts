// POST of an artifact: copies an artifact from any repository of the registry.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Digest, Reference, RepositoryName } from "@sampan/oci/model";
import { parseReference, parseRepositoryName } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  authorize,
  type Context,
  commitFailed,
  failed,
  projectIn,
  read,
  route,
  tagImmutable,
} from "../../../access/index.ts";
import { type ProjectPermission, projectOf } from "../../../base/index.ts";
import { statManifest } from "../../manifests/manifests.ts";
import { describeExcess } from "../../quotas/quota.core.ts";
import { isBeingDeleted } from "../../repositories/repository-removal.ts";
import type { RepositoryParams } from "../path-params.api.ts";
import { artifactsPath, repositoryIn, repositoryParams } from "../path-params.api.ts";
import type { CopyDeps } from "./artifact-copy.api.ts";
import { type CopyFailure, copyArtifact } from "./artifact-copy.api.ts";

const copyQuery = {
  type: "object",
  required: ["from"],
  properties: {
    from: { type: "string", maxLength: 1024 },
    /** A Sampan extension: copies only this one of the artifact's tags. */
    tag: { type: "string", minLength: 1, maxLength: 128 },
  },
} as const;

type CopyRequest = ApiRequest<RepositoryParams, XStatic<typeof copyQuery>>;

export const copyRoutes = [
  route({
    operation: "CopyArtifact",
    method: "POST",
    path: artifactsPath,
    access: { project: "artifact:create" },
    audit: "artifact",
    schema: { params: repositoryParams, query: copyQuery },
    handle: copy,
  }),
];

/** Returns a refusal if a new repository of this name would replace a mirrored one. Routing implements it. */
export type DenyRepositoryName = (
  context: Context,
  name: RepositoryName,
) => Promise<ApiReply | null>;

async function copy(
  context: Context,
  request: CopyRequest,
  deps: CopyDeps & { readonly denyRepositoryName: DenyRepositoryName },
): Promise<ApiReply> {
  const to = repositoryIn(projectIn(request), request.params.repository);
  if (to === null) return failed("bad-request", "invalid target repository name");
  if (projectIn(request).registryId !== undefined) {
    return failed("method-not-allowed", "cannot copy an artifact into a proxy cache project");
  }
  if (projectIn(request).virtualOf !== undefined) {
    return failed(
      "method-not-allowed",
      "cannot copy an artifact into a virtual project; use one of its members",
    );
  }
  const source = await sourceOf(context, request);
  if (!source.ok) return source.error;
  const denied = await deps.denyRepositoryName(context, to);
  if (denied !== null) return denied;
  const { from, digest, shown } = source.value;
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const copied = await copyArtifact(
    { ...deps, store: context.store },
    { from, to, digest, tag: request.query.tag, ...by },
  );
  if (!copied.ok) return copyFailed(copied.error, request.query.from);
  const [path] = request.url.split("?", 1);
  return { status: 201, headers: { Location: `${path}/${shown}` }, body: null };
}

interface Named {
  readonly from: RepositoryName;
  readonly digest: Digest;
  /** The tag or digest, as the client specified it. */
  readonly shown: string;
}

/** A copy exposes the content, so the caller must be allowed to pull it from its source. */
const needed: readonly ProjectPermission[] = ["artifact:read", "repository:pull"];

async function sourceOf(
  context: Context,
  { query, identity }: CopyRequest,
): Promise<Result<Named, ApiReply>> {
  const named = parseSource(query.from);
  const project = named === null ? null : projectOf(named.repository);
  if (named === null || project === null) {
    return err(
      failed(
        "bad-request",
        "from must have the form PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST",
      ),
    );
  }
  for (const permission of needed) {
    const asked = { identity, project, isName: true, repository: named.repository };
    const allowed = await authorize(context, { project: permission }, asked);
    if (!allowed.ok) return allowed;
  }
  const { repository: from, reference, shown } = named;
  const found = await read(context, async (reader) =>
    (await isBeingDeleted(reader, from)) ? null : statManifest(reader, from, reference),
  );
  if (found === null) return err(failed("not-found", `artifact ${query.from} not found`));
  return ok({ from, digest: found.digest, shown });
}

interface SourceName {
  readonly repository: RepositoryName;
  readonly reference: Reference;
  readonly shown: string;
}

function parseSource(text: string): SourceName | null {
  const [, name = "", separator, shown = ""] = /^([^:@]+)([:@])(.+)$/.exec(text) ?? [];
  const repository = parseRepositoryName(name);
  const reference = parseReference(shown);
  if (!repository.ok || !reference.ok) return null;
  const isDigest = reference.value.type === "digest";
  if (isDigest !== (separator === "@")) return null;
  return { repository: repository.value, reference: reference.value, shown };
}

function copyFailed(failure: CopyFailure, from: string): ApiReply {
  switch (failure.code) {
    case "contended":
    case "undetermined":
      return commitFailed(failure);
    case "tag-moved":
      return failed(
        "precondition",
        `cannot copy the tag ${failure.tag}: it does not point at ${from}`,
      );
    case "quota-exceeded":
      return failed("forbidden", describeExcess(failure));
    case "tag-immutable":
      return tagImmutable(failure.tag);
    case "project-unknown":
      return failed("not-found", "the target project was deleted");
    default:
      // The content was deleted during the copy, or was already damaged.
      return failed(
        "not-found",
        `cannot copy artifact ${from}: some of its content is missing or damaged`,
      );
  }
}
