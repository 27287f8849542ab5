// The part of the job API from which registries read the agents' running images (`RunningFeed`):
//
//   POST /running/changes    { cursor }
//   POST /running/lists      { nodes }

import type { IncomingMessage } from "node:http";
import { isObject } from "@sampan/env/parse";
import { type AgentReport, nodeReportsMax, type RunningFeed } from "@sampan/oci/model";
import { failure, type Reply, readJson, wrongMethod } from "./job-reply.ts";

export interface RunningApiDeps {
  readonly feed: RunningFeed | undefined;
  /** False if the caller may read only digests and counts. */
  readonly withNames: boolean;
}

export async function routeRunning(
  { feed, withNames }: RunningApiDeps,
  path: string,
  request: IncomingMessage,
): Promise<Reply> {
  if (feed === undefined || !/^\/running\/(changes|lists)$/.test(path))
    return failure(404, "not found");
  if (request.method !== "POST") return wrongMethod("POST");
  const body = await readJson(request);
  if (!body.ok) return body.error;
  const { cursor, nodes } = isObject(body.value) ? body.value : {};
  const reply = (page: { readonly reports: readonly AgentReport[] }): Reply => ({
    status: 200,
    body: withNames ? page : { ...page, reports: page.reports.map(withoutNames) },
  });
  if (path === "/running/changes") {
    if (typeof cursor !== "string") return failure(422, "cursor must be a string");
    return reply(feed.changes(cursor));
  }
  if (!Array.isArray(nodes) || nodes.length > nodeReportsMax)
    return failure(422, `nodes must be a list of up to ${nodeReportsMax} node IDs`);
  return reply(feed.lists(nodes.map(String)));
}

/** The states differ from those with names, so a reader whose rights change asks for the whole list. */
function withoutNames(report: AgentReport): AgentReport {
  const marked = (state: string | null): string | null => state && `${state}-unnamed`;
  return {
    ...report,
    since: marked(report.since),
    state: marked(report.state),
    images: report.images.map(({ count, digest }) => ({ digest, name: "", count, containers: [] })),
  };
}
