// Lists the running images whose reports the caller may read, and those that no repository has.

import type { Reader } from "@sampan/kv/txn";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  pagedReply,
  pageOf,
  pageQuery,
  read,
  route,
} from "../../access/index.ts";
import {
  type ApiRunningImage,
  type ApiRunningImages,
  runningImagesSchema,
  runningStatusSchema,
} from "../../base/index.ts";
import {
  apiRunning,
  isReported,
  maySeeNodes,
  repositoryTest,
  runningDigestsOf,
} from "../../content/index.ts";
import { tagsOfImage } from "./image-names.store.ts";
import { pagedSearchParameters, remainingProjects } from "./paged-search.api.ts";
import { type ListedImage, listVisibleImages } from "./running-images.ts";
import type { SecurityHubDeps } from "./security-hub.api.ts";

const runningQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: {
    page: pageQuery.page,
    page_size: pageQuery.page_size,
    project: pagedSearchParameters.project,
    status: runningStatusSchema,
  },
} as const;

const tagsMax = 10;

export const runningImageRoutes = [
  route({
    operation: "sampanListRunningImages",
    method: "GET",
    path: "/api/v2.0/running/images",
    access: "user",
    schema: { query: runningQuery, reply: runningImagesSchema },
    handle: list,
  }),
];

async function list(
  context: Context,
  { identity, query, url }: ApiRequest<unknown, XStatic<typeof runningQuery>>,
  { source, limit }: SecurityHubDeps,
): Promise<ApiReply<ApiRunningImages>> {
  const projects = await remainingProjects(context, identity, query);
  if (!projects.ok) return projects.error;
  return limit.run(async (signal) => {
    const withNames = await read(context, (reader) => maySeeNodes(reader, identity));
    const viewer = {
      mayRead: repositoryTest(projects.value.map(({ project }) => project)),
      seesForeign: withNames && query.project === undefined,
      nowMs: context.env.clock.now(),
    };
    const all = await listVisibleImages(source, viewer, signal);
    const byStatus = Object.groupBy(all, ({ status }) => status);
    const wanted = query.status === undefined ? all : (byStatus[query.status] ?? []);
    const [reported, items] = await read(context, (reader) =>
      Promise.all([
        isReported(reader),
        Promise.all(pageOf(wanted, query).map((image) => apiImage(reader, image, withNames))),
      ]),
    );
    const totals = {
      scanned: byStatus.scanned?.length ?? 0,
      not_scanned: byStatus["not-scanned"]?.length ?? 0,
      unknown: byStatus.unknown?.length ?? 0,
    };
    const paged = pagedReply(url, query, { total: wanted.length, body: [] });
    return { ...paged, body: { items, totals, reported } };
  });
}

async function apiImage(
  reader: Reader,
  { status, repository, digest, severity, totals }: ListedImage,
  withNames: boolean,
): Promise<ApiRunningImage> {
  const artifact = status === "unknown" || repository === null ? null : { repository, digest };
  const [tags, digests] = await Promise.all([
    artifact === null ? [] : tagsOfImage(reader, artifact, tagsMax),
    artifact === null ? [digest] : runningDigestsOf(reader, artifact),
  ]);
  return {
    ...(repository === null ? {} : { repository_name: repository }),
    digest,
    status,
    tags,
    ...(withNames ? { name: totals.name } : {}),
    ...(severity === null ? {} : { severity }),
    running: await apiRunning(reader, digests, { withNames }),
  };
}
