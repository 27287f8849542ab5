// Lists the tags of a whole repository, each with its artifact. Harbor lists tags only per artifact.
// The order by push time has an index. Any other order, and any filter, scans the repository's tags.

import type { Snapshot } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type ApiRequest,
  type Condition,
  type Context,
  type Encoded,
  failed,
  jsonList,
  type ListReply,
  matcherOf,
  type PageQuery,
  pagedReply,
  pageQuery,
  parseFilter,
  parseSortKeys,
  read,
  route,
  scanBatch,
  sortedPage,
} from "../../../access/index.ts";
import {
  type ApiArtifact,
  type ApiRepositoryTag,
  type ApiTag,
  arrayOf,
  repositoryTagSchema,
} from "../../../base/index.ts";
import { readImmutableTags } from "../../immutability/immutable-tags.store.ts";
import { type Artifact, readArtifacts } from "../../manifests/push-times.ts";
import { hasDigestName } from "../../tags/tag-rows.ts";
import { scanTimedTags, type TimedTag } from "../../tags/tags.ts";
import {
  type ArtifactOptions,
  artifactOptions,
  artifactsJson,
  reportTypeOf,
  tagIn,
} from "../artifact.api.ts";
import { onlyListed, visitLabels } from "../artifact-scan.store.ts";
import type { ArtifactDeps } from "../artifacts.api.ts";
import { pageTagsByIndex } from "../list-index/tag-pages.api.ts";
import type { RepositoryParams } from "../path-params.api.ts";
import { repositoryParams, repositoryPath, resolveRepository } from "../path-params.api.ts";

const { with_tag: _, ...options } = artifactOptions;
const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { ...pageQuery, ...options },
} as const;

export const repositoryTagRoutes = [
  route({
    operation: "sampanListRepositoryTags",
    method: "GET",
    path: `${repositoryPath}/tags`,
    access: { project: "artifact:list" },
    schema: { params: repositoryParams, query: listQuery, reply: arrayOf(repositoryTagSchema) },
    handle: list,
  }),
];

interface Row extends TimedTag {
  /** Read only if the request sorts by size. */
  readonly totalBytes?: number;
}

type Order = (a: Row, b: Row) => number;

/** Created on first use, because it loads megabytes of ICU's tables. */
let collator: Intl.Collator | undefined;

/** Puts 1.9 before 1.10. */
function compareVersions(a: string, b: string): number {
  collator ??= new Intl.Collator("en", { numeric: true });
  return collator.compare(a, b);
}

const orders = {
  name: (a, b) => compareVersions(a.tag, b.tag),
  push_time: (a, b) => a.pushedMs - b.pushedMs,
  pull_time: (a, b) => (a.pulledMs ?? 0) - (b.pulledMs ?? 0),
  size: (a, b) => (a.totalBytes ?? 0) - (b.totalBytes ?? 0),
} satisfies Record<string, Order>;

async function list(
  context: Context,
  request: ApiRequest<RepositoryParams, PageQuery & ArtifactOptions>,
  deps: ArtifactDeps,
): Promise<ListReply<ApiRepositoryTag>> {
  const { query } = request;
  const filter = parseFilter(query.q, ["name", "label_id"]);
  if (!filter.ok) return failed("bad-request", filter.error);
  const [key = { field: "push_time", descending: true }] = parseSortKeys(
    query.sort,
    Object.keys(orders),
  );
  const order = orders[key.field as keyof typeof orders];
  const sign = key.descending ? -1 : 1;

  return read(context, async (reader) => {
    const resolved = await resolveRepository(reader, request);
    if (!resolved.ok) return resolved.error;
    const repository = resolved.value.repository.name;
    const projectId = resolved.value.project.id;
    const page = { skip: (query.page - 1) * query.page_size, limit: query.page_size };
    const indexed =
      key.field === "push_time" && filter.value.length === 0
        ? await pageTagsByIndex(
            { reader, index: deps.listIndex },
            { ...page, repository, descending: key.descending, compareNames: compareVersions },
          )
        : null;
    const { items, total } =
      indexed ??
      (await sortedPage(
        () => scanRows(reader, repository, filter.value, key.field === "size"),
        (a, b) => sign * order(a, b) || orders.name(a, b),
        page,
      ));
    const immutable =
      query.with_immutable_status === true ? await readImmutableTags(reader, repository) : null;
    const reportType = reportTypeOf(request.headers);
    const nowMs = context.env.clock.now();
    const { identity } = request;
    const readContext = { ...deps, reader, identity, view: "list", reportType, nowMs } as const;
    const body = await jsonList(request, items, async (tags) => {
      const artifacts = await artifactsOfTags(reader, repository, tags);
      const sources = artifacts.map((artifact) => ({ ...artifact, projectId }));
      const texts = await artifactsJson(readContext, sources, { ...query, with_tag: false });
      return tags.flatMap((tag) => {
        const index = sources.findIndex(({ digest }) => digest === tag.digest);
        const source = sources[index];
        if (source === undefined) return [];
        const json = JSON.stringify(tagIn(source, immutable)(tag));
        const text = `${json.slice(0, -1)},"artifact":${texts[index]}}`;
        return [text as Encoded<ApiTag & { artifact: ApiArtifact }, string>];
      });
    });
    return pagedReply(request.url, query, { total, body });
  });
}

async function* scanRows(
  reader: Snapshot,
  repository: RepositoryName,
  conditions: readonly Condition[],
  withSize: boolean,
): AsyncGenerator<readonly Row[]> {
  const hasName = matcherOf(conditions.filter(({ field }) => field === "name"));
  const labelConditions = conditions.filter(({ field }) => field === "label_id");
  for await (const batch of scanTimedTags(reader, repository, scanBatch)) {
    const named = batch.filter(({ tag }) => hasName({ name: tag }));
    let tags = await withoutAccessoryTags(reader, repository, named);
    for (const condition of labelConditions) {
      const isMatch = matcherOf([condition]);
      const labelled = new Set<Digest>();
      await visitLabels(reader, manifestsOf(repository, tags), ({ digest }, id) => {
        if (isMatch({ label_id: id })) labelled.add(digest);
      });
      tags = tags.filter(({ digest }) => labelled.has(digest));
    }
    if (withSize) {
      const artifacts = await artifactsOfTags(reader, repository, tags);
      const sizes = new Map(artifacts.map(({ digest, totalBytes }) => [digest, totalBytes]));
      yield tags.map((tag) => ({ ...tag, totalBytes: sizes.get(tag.digest) ?? 0 }));
    } else yield tags;
  }
}

/** Leaves out tags such as cosign's `sha256-….sig`, unless the artifact list shows their manifest. */
async function withoutAccessoryTags(
  reader: Snapshot,
  repository: RepositoryName,
  tags: readonly TimedTag[],
): Promise<readonly TimedTag[]> {
  const candidates = tags.filter(({ tag }) => hasDigestName(tag));
  if (candidates.length === 0) return tags;
  const listed = await onlyListed(reader, await artifactsOfTags(reader, repository, candidates));
  const digests = new Set(listed.map(({ digest }) => digest));
  return tags.filter((tag) => !hasDigestName(tag.tag) || digests.has(tag.digest));
}

function manifestsOf(repository: RepositoryName, tags: readonly TimedTag[]) {
  return [...new Set(tags.map(({ digest }) => digest))].map((digest) => ({ repository, digest }));
}

function artifactsOfTags(
  reader: Snapshot,
  repository: RepositoryName,
  tags: readonly TimedTag[],
): Promise<Artifact[]> {
  return readArtifacts(reader, manifestsOf(repository, tags));
}
