// The part of the job API from which registries read the agents' running images (`RunningFeed`):
//
//   POST /running/changes    { cursor }
//   POST /running/lists      { nodes }

import type { IncomingMessage } from "node:http";
import { isObject } from "@sampan/env/parse";
import { nodeReportsMax, type RunningFeed } from "@sampan/oci/model";
import { failure, type Reply, readJson, wrongMethod } from "./job-reply.ts";

export async function routeRunning(
  feed: RunningFeed | undefined,
  path: string,
  request: IncomingMessage,
): Promise<Reply> {
  if (feed === undefined || !/^\/running\/(changes|lists)$/.test(path))
    return failure(404, "not found");
  if (request.method !== "POST") return wrongMethod("POST");
  const body = await readJson(request);
  if (!body.ok) return body.error;
  const { cursor, nodes } = isObject(body.value) ? body.value : {};
  if (path === "/running/changes") {
    if (typeof cursor !== "string") return failure(422, "cursor must be a string");
    return { status: 200, body: feed.changes(cursor) };
  }
  if (!Array.isArray(nodes) || nodes.length > nodeReportsMax)
    return failure(422, `nodes must be a list of up to ${nodeReportsMax} node IDs`);
  return { status: 200, body: feed.lists(nodes.map(String)) };
}
