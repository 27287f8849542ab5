// Searches the artifacts that the caller may list, across projects.

import { Semaphore } from "@sampan/env/async";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  isAdmin,
  reachableProjects,
  read,
  reply,
  route,
} from "../../../access/index.ts";
import {
  type ApiArtifactSearch,
  type ApiFoundArtifact,
  artifactSearchSchema,
  isoTime,
  searchKinds,
} from "../../../base/index.ts";
import { describedManifests } from "../../manifests/manifest-records.ts";
import { listTagsOf } from "../../tags/tags.ts";

const limitDefault = 100;
const keysPerPass = 500_000;
const runningMax = 2;
const waitingMax = 32;
const tagsShownMax = 5;

const words = { type: "string", maxLength: 255 } as const;
const searchQuery = {
  type: "object",
  required: ["q"],
  properties: {
    q: words,
    by: { type: "string", enum: searchKinds },
    project: words,
    /** A part of the repository's name. */
    repository: words,
    limit: { type: "integer", minimum: 1, maximum: 1_000 },
  },
} as const;

type SearchRequest = ApiRequest<unknown, XStatic<typeof searchQuery>>;

export function createSearchRoute() {
  const slots = new Semaphore(runningMax);
  return route({
    operation: "sampanSearchArtifacts",
    method: "GET",
    path: "/api/v2.0/search/artifacts",
    access: "anyone",
    schema: { query: searchQuery, reply: artifactSearchSchema },
    async handle(context, request) {
      if (slots.waiting < waitingMax) return slots.run(1, () => search(context, request));
      return failed("too-many-requests", "too many searches are in progress; try again later", {
        "Retry-After": "5",
      });
    },
  });
}

async function search(
  context: Context,
  { identity, query }: SearchRequest,
): Promise<ApiReply<ApiArtifactSearch>> {
  const { digestStartsOf, findArtifacts } = await import("./search.store.ts");
  const { by, project, repository = "", limit = limitDefault } = query;
  const text = query.q.trim();
  if (text === "") return failed("bad-request", "the text to search for is empty");
  if (by === "digest" && digestStartsOf({ text, by }).length === 0) {
    return failed(
      "bad-request",
      "a search by digest needs at least its first 4 hexadecimal digits",
    );
  }
  return read(context, async (reader) => {
    const reached = await reachableProjects(reader, identity, ["artifact:list"]);
    const { matches, isComplete } = await findArtifacts(context.env, reader, {
      text,
      by,
      projects: project ? reached.filter(({ name }) => name === project) : reached,
      isEverywhere: !project && isAdmin(identity),
      repository: repository.trim().toLowerCase(),
      limit,
      budget: keysPerPass,
    });
    const records = await describedManifests.getMany(reader, matches);
    const artifacts: ApiFoundArtifact[] = [];
    for (const [index, { repository: name, digest, match, value }] of matches.entries()) {
      const record = records[index];
      if (!record) continue;
      const { totalBytes: size, pushedMs } = record;
      const tags =
        match === "tag" ? [value] : await listTagsOf(reader, name, { digest, limit: tagsShownMax });
      artifacts.push({
        repository_name: name,
        digest,
        tags,
        match,
        value,
        size,
        push_time: isoTime(pushedMs),
      });
    }
    return reply(200, { artifacts, complete: isComplete });
  });
}
