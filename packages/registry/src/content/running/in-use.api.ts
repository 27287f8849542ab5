// Tells a client which running images a deletion would take, so that it can ask its user first. The
// deletions themselves do not refuse, because the clients of Harbor's API and of /v2/ cannot confirm.

import type { Reader, Store } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  projectParams,
  reachedIn,
  read,
  reply,
  route,
  unauthorized,
} from "../../access/index.ts";
import {
  type ApiInUse,
  inProject,
  inUseImagesMax,
  inUseNodesMax,
  inUseSchema,
  type ProjectName,
  withSnapshot,
} from "../../base/index.ts";
import {
  artifactAt,
  artifactParams,
  artifactPath,
  repositoryParams,
  repositoryPath,
  resolveRepository,
} from "../artifacts/path-params.api.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { pathOf } from "../trash/entries/keys.store.ts";
import { entriesToPurge } from "../trash/entries/purge.store.ts";
import { repositoryOf, type TrashEntry } from "../trash/entries/records.store.ts";
import type { EntryFilter } from "../trash/entries/search.store.ts";
import { type RunningManifest, runningManifests, runningMembers } from "./in-use.store.ts";
import { runningDigestsOf, runsAnything } from "./running.store.ts";
import { imageNodes, reportedNodes, runningTotals } from "./tables.store.ts";

const entriesPage = 256;

import { maySeeNodes } from "./totals.api.ts";

export const inUseRoutes = [
  route({
    operation: "sampanGetProjectInUse",
    method: "GET",
    path: "/api/v2.0/projects/:project/in-use",
    access: { project: "artifact:list", filtered: true },
    schema: { params: projectParams, reply: inUseSchema },
    handle(context, request) {
      const range = inProject(manifestLinks, reachedIn(request).name);
      return inUseReply(context, request, runningManifests(context.store, range));
    },
  }),
  route({
    operation: "sampanGetRepositoryInUse",
    method: "GET",
    path: `${repositoryPath}/in-use`,
    access: { project: "artifact:list" },
    schema: { params: repositoryParams, reply: inUseSchema },
    async handle(context, request) {
      const found = await read(context, (reader) => resolveRepository(reader, request));
      if (!found.ok) return found.error;
      const range = manifestLinks.range({ repository: found.value.repository.name });
      return inUseReply(context, request, runningManifests(context.store, range));
    },
  }),
  route({
    operation: "sampanGetArtifactInUse",
    method: "GET",
    path: `${artifactPath}/in-use`,
    access: { project: "artifact:read" },
    schema: { params: artifactParams, reply: inUseSchema },
    async handle(context, request) {
      const found = await read(context, (reader) => artifactAt(reader, request));
      if (!found.ok) return found.error;
      const { repository } = found.value;
      const digests = await read(context, (reader) => runningDigestsOf(reader, found.value));
      const running = digests.map((digest) => ({ repository, digest }));
      return inUseReply(context, request, running);
    },
  }),
];

/** Yields the running images that a purge with the filter would take, some more than once. */
export async function* runningInTrash(
  store: Store,
  filter: EntryFilter,
  project: ProjectName,
): AsyncGenerator<RunningManifest> {
  if (!(await withSnapshot(store, runsAnything))) return;
  async function runningIn(entries: readonly TrashEntry[]): Promise<RunningManifest[]> {
    const running = await withSnapshot(store, (reader) => runningMembers(reader, entries));
    return running.map(({ entry, digest, reported }) => ({
      repository: repositoryOf({ name: project }, entry),
      digest,
      reported,
    }));
  }
  const page: TrashEntry[] = [];
  for await (const entry of entriesToPurge(store, filter, { project })) {
    if (page.push(entry) === entriesPage) yield* await runningIn(page.splice(0));
  }
  yield* await runningIn(page);
}

export async function inUseReply(
  context: Context,
  request: ApiRequest,
  running: AsyncIterable<RunningManifest> | Iterable<RunningManifest>,
): Promise<ApiReply<ApiInUse>> {
  if (request.identity.type === "anonymous") return unauthorized("authentication required");
  const all = new Map<string, RunningManifest>();
  for await (const each of running) {
    if (request.project === null || request.repositories.hasPath(pathOf(each.repository)))
      all.set(`${each.repository}@${each.digest}`, each);
  }
  const shown = [...all.values().take(inUseImagesMax)];
  const images = await read(context, async (reader) => {
    const withNames = await maySeeNodes(reader, request.identity);
    return Promise.all(shown.map((each) => describe(reader, each, withNames)));
  });
  return reply(200, { images, total: all.size });
}

async function describe(
  reader: Reader,
  { repository, digest, reported = digest }: RunningManifest,
  withNames: boolean,
): Promise<ApiInUse["images"][number]> {
  const totals = await runningTotals.withFallback({ nodes: 1 }).get(reader, reported);
  const image = { repository, digest, nodes: totals?.nodes ?? 0 };
  if (!withNames) return image;
  const range = imageNodes.range({ digest: reported });
  const ids = await imageNodes.scanIds(reader, range, { limit: inUseNodesMax });
  const nodes = await reportedNodes.readable.getMany(reader, ids);
  return { ...image, node_names: ids.map(({ node }, at) => nodes[at]?.name || node) };
}
