// The routes that list, create and delete the tags of an artifact.

import { assert } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import { parseTag } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  type Listing,
  type ListReply,
  listed,
  numberOf,
  pagedReply,
  pageQuery,
  read,
  reply,
  route,
  tagImmutable,
} from "../../../access/index.ts";
import { type ApiTag, arrayOf, tagSchema } from "../../../base/index.ts";
import { readImmutableTags } from "../../immutability/immutable-tags.store.ts";
import { whyNotDeletable } from "../../lazy-pull/explanations.ts";
import { deleteTag } from "../../manifests/manifest-removal.ts";
import { createTag } from "../../tags/tag-creation.ts";
import { pageTagsOf, type TimedTag } from "../../tags/tags.ts";
import { type ApiArtifactSource, tagIn } from "../artifact.api.ts";
import type { ArtifactParams, TagParams } from "../path-params.api.ts";
import { artifactAt, artifactParams, artifactPath, tagParams } from "../path-params.api.ts";

const tags = `${artifactPath}/tags`;

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    ...pageQuery,
    with_signature: { type: "boolean" },
    with_immutable_status: { type: "boolean" },
  },
} as const;

const tagBody = {
  type: "object",
  required: ["name"],
  properties: { name: { type: "string", maxLength: 255 } },
} as const;

export const tagRoutes = [
  route({
    operation: "listTags",
    method: "GET",
    path: tags,
    access: { project: "tag:list" },
    // The ID is derived from the digest, so the ETag changes when a push moves the tag in the path.
    etag: { fields: ["name", "artifact_id"] },
    schema: { params: artifactParams, query: listQuery, reply: arrayOf(tagSchema) },
    handle: list,
  }),
  route({
    operation: "createTag",
    method: "POST",
    path: tags,
    access: { project: "tag:create" },
    audit: "artifact",
    schema: { params: artifactParams, body: tagBody },
    handle: create,
  }),
  route({
    operation: "deleteTag",
    method: "DELETE",
    path: `${tags}/:tag`,
    access: { project: "tag:delete" },
    audit: "artifact",
    schema: { params: tagParams },
    handle: remove,
  }),
];

function tagsOf(reader: Snapshot, { repository, digest }: ApiArtifactSource): Listing<TimedTag> {
  return {
    order: "name",
    searched: "name",
    sorts: {
      // Harbor's IDs increase over time; ours are hashes.
      id: ({ pushedMs }) => pushedMs,
      name: ({ tag }) => tag,
      push_time: ({ pushedMs }) => pushedMs,
      pull_time: ({ pulledMs }) => pulledMs ?? 0,
    },
    fields: ["id", "push_time", "pull_time"],
    filtered: (tags) =>
      tags.map(({ tag, pushedMs, pulledMs }) => ({
        id: numberOf(`${repository}:${tag}`),
        name: tag,
        push_time: pushedMs,
        pull_time: pulledMs,
      })),
    page: async (page) => {
      const { tags, total } = await pageTagsOf(reader, repository, { digest, ...page });
      return { items: tags, total };
    },
  };
}

async function list(
  context: Context,
  request: ApiRequest<ArtifactParams, XStatic<typeof listQuery>>,
): Promise<ListReply<ApiTag>> {
  const { query, url } = request;
  return read(context, async (reader) => {
    const source = await artifactAt(reader, request);
    if (!source.ok) return source.error;
    const withImmutable = query.with_immutable_status ?? false;
    const immutable = withImmutable
      ? await readImmutableTags(reader, source.value.repository)
      : null;
    const page = await listed(tagsOf(reader, source.value), query);
    if (!page.ok) return page.error;
    const { items, total } = page.value;
    return pagedReply(url, query, { total, body: items.map(tagIn(source.value, immutable)) });
  });
}

async function create(
  context: Context,
  request: ApiRequest<ArtifactParams, unknown, XStatic<typeof tagBody>>,
): Promise<ApiReply> {
  const tag = parseTag(request.body.name);
  if (!tag.ok)
    return failed("bad-request", `${JSON.stringify(request.body.name)} is not a valid tag`);
  const source = await read(context, (reader) => artifactAt(reader, request));
  if (!source.ok) return source.error;
  const { repository, digest } = source.value;
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const made = await createTag(context.store, { repository, digest, tag: tag.value, ...by });
  if (made.ok) {
    const [path] = request.url.split("?", 1);
    return { status: 201, headers: { Location: `${path}/${tag.value}` }, body: null };
  }
  switch (made.error.code) {
    case "tag-exists":
      return failed("conflict", `tag ${repository}:${tag.value} already exists`);
    case "manifest-unknown":
      return failed("not-found", `artifact ${repository}@${digest} not found`);
    default:
      return commitFailed(made.error);
  }
}

async function remove(context: Context, request: ApiRequest<TagParams>): Promise<ApiReply> {
  const tag = parseTag(request.params.tag);
  if (!tag.ok) return failed("not-found", "the tag name is not valid");
  const source = await read(context, (reader) => artifactAt(reader, request));
  if (!source.ok) return source.error;
  const { repository, digest } = source.value;
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const deleted = await deleteTag(context.store, { repository, digest, tag: tag.value, ...by });
  if (deleted.ok) return reply(200, null);
  assert(deleted.error.code !== "tag-superseded", "a deletion without a version always wins");
  switch (deleted.error.code) {
    case "tag-unknown": {
      const why = await read(context, (reader) => whyNotDeletable(reader, repository, tag.value));
      if (why !== null) return failed("method-not-allowed", why);
      return failed("not-found", `tag ${tag.value} of ${repository}@${digest} not found`);
    }
    case "tag-immutable":
      return tagImmutable(deleted.error.tag, "deleted");
    default:
      return commitFailed(deleted.error);
  }
}
