// The part of the job API with which a registry manages a supernode's nodes:
//
//   GET /nodes                                 the evicted nodes, and whether the token may do the rest
//   GET, PUT, DELETE /nodes/evictions/ID       as `sampan swarm evict`
//   POST /nodes/join-tokens                    as `sampan supernode token`

import type { IncomingMessage } from "node:http";
import { isObject } from "@sampan/env/parse";
import { isNodeId } from "@sampan/p2p/identity";
import { type ApiNodeManagement, joinHoursMax } from "@sampan/registry/schema";
import { changeEviction } from "../roles/eviction.ts";
import type { RunningSupernode } from "../supernode/running-supernode.ts";
import { failure, type Reply, readJson, wrongMethod } from "./job-reply.ts";

export interface Members {
  readonly supernode: Pick<
    RunningSupernode,
    "activity" | "address" | "createToken" | "isEvicted" | "nodes" | "running" | "status"
  >;
  evicted(): readonly string[];
}

export interface NodeApiDeps extends Members {
  readonly dataDirectory: string;
  /** False if the token gives no right to change anything here. */
  readonly isAllowed: boolean;
}

/** A longer list of evicted nodes is cut off. */
const evictedListedMax = 10_000;

export async function routeNodes(
  deps: NodeApiDeps,
  path: string,
  request: IncomingMessage,
): Promise<Reply> {
  const { method } = request;
  if (method !== "GET" && !deps.isAllowed) {
    return failure(403, "the supernode runs without --preheat-manages-nodes");
  }
  if (path === "/nodes") return method === "GET" ? describe(deps) : wrongMethod("GET");
  const node = /^\/nodes\/evictions\/(\w+)$/.exec(path)?.[1];
  if (node !== undefined) return await handleEviction(deps, node, method);
  if (path !== "/nodes/join-tokens") return failure(404, "not found");
  if (method !== "POST") return wrongMethod("POST");
  const body = await readJson(request);
  if (!body.ok) return body.error;
  return isObject(body.value)
    ? createJoinToken(deps, body.value)
    : failure(422, "the body must be an object");
}

function describe({ supernode, evicted, isAllowed }: NodeApiDeps): Reply {
  const body: ApiNodeManagement = {
    allowed: isAllowed,
    address: supernode.address,
    connected_nodes: supernode.nodes().length,
    other_supernodes: [...supernode.status().supernodes],
    evicted: evicted().slice(0, evictedListedMax),
  };
  return { status: 200, body };
}

/**
 * The reply has the state in effect, which follows a change within a second. It has the node's name if the
 * node is connected, or was recently.
 */
async function handleEviction(
  { supernode, dataDirectory }: NodeApiDeps,
  node: string,
  method: string | undefined,
): Promise<Reply> {
  if (!isNodeId(node)) return failure(422, "a node ID has 32 hexadecimal digits");
  const name = supernode.activity().nodes.find((each) => each.node === node)?.name;
  if (method === "PUT" || method === "DELETE") {
    const undo = method === "DELETE";
    const options = { dataDirectory, node, undo, isRepeatable: true, linked: async () => [] };
    const changed = await changeEviction(options);
    if (!changed.ok) return failure(500, changed.error);
  } else if (method !== "GET") return wrongMethod("GET, PUT, DELETE");
  return { status: 200, body: { evicted: supernode.isEvicted(node), name } };
}

function createJoinToken({ supernode }: NodeApiDeps, { hours }: Record<string, unknown>): Reply {
  if (typeof hours !== "number" || !Number.isInteger(hours) || hours < 1 || hours > joinHoursMax) {
    return failure(422, `hours must be a whole number from 1 to ${joinHoursMax}`);
  }
  const token = supernode.createToken(hours * 3_600_000);
  return { status: 200, body: { address: supernode.address, token } };
}
