// The part of the job API with which registries keep a supernode's lists of blocked images:
//
//   GET /blocks?cursor=C    the lists, and the agents that have changed since the cursor
//   PUT /blocks             replaces the list of the registry that knows the body's `secret`
//   DELETE /blocks/ID       empties the list of a registry that no longer exists

import type { IncomingMessage } from "node:http";
import { isObject } from "@sampan/env/parse";
import { blockListId, parseBlockList } from "@sampan/oci/model";
import type { BlockFeed } from "@sampan/p2p/supernode";
import type { ApiSupernodeBlocks } from "@sampan/registry/schema";
import { failure, type Reply, readJson, wrongMethod } from "./job-reply.ts";

export interface BlockApiDeps {
  readonly blocks: BlockFeed;
  /** True if the caller may replace its own list. */
  readonly maySend: boolean;
  /** True if the token may lift the blocks of any registry. */
  readonly mayLift: boolean;
}

const listBytesMax = 48 * 1024 * 1024;
const refusal =
  "it refuses blocks; give it and the registry the same `--control-token-file FILE`, or start it " +
  "with `--preheat-manages-nodes`";

export async function routeBlocks(
  { blocks, mayLift, maySend }: BlockApiDeps,
  path: string,
  request: IncomingMessage,
): Promise<Reply> {
  const { method, url = "" } = request;
  const id = path.slice("/blocks/".length);
  if (id !== "") {
    if (method !== "DELETE") return wrongMethod("DELETE");
    if (!mayLift) return failure(403, "the supernode runs without --preheat-manages-nodes");
    const list = blocks.lists.find(id);
    if (list === undefined)
      return failure(404, "no list has this ID; `sampan supernode blocks` shows them");
    return publish(blocks, { ...list, version: list.version + 1, entries: [] });
  }
  if (method === "GET") {
    const cursor = new URLSearchParams(url.split("?")[1]).get("cursor") ?? "";
    return { status: 200, body: { ...describe(blocks, cursor), ...(!maySend && { refusal }) } };
  }
  if (method !== "PUT") return wrongMethod("GET, PUT");
  if (!maySend) return failure(403, refusal);
  const body = await readJson(request, listBytesMax);
  if (!body.ok) return body.error;
  const { secret, ...list } = isObject(body.value) ? body.value : {};
  if (typeof secret !== "string") return failure(422, "secret must be a string");
  return publish(blocks, { ...list, id: blockListId(secret) });
}

function publish(blocks: BlockFeed, given: object): Reply {
  const list = parseBlockList(given);
  if (!list.ok) return failure(422, list.error);
  const published = blocks.publish(list.value);
  return published.ok
    ? { status: 200, body: { id: list.value.id } }
    : failure(409, published.error);
}

function describe(blocks: BlockFeed, since: string): ApiSupernodeBlocks {
  const { agents, cursor, hasMore } = blocks.agentsSince(since);
  return {
    lists: blocks.lists.all.map(({ entries, ...list }) => ({ ...list, blocks: entries.length })),
    agents: agents.map(({ node, name, takesBlocks, goneForMs, lists }) => ({
      id: node,
      name,
      takes_blocks: takesBlocks,
      ...(goneForMs !== null && { gone_for_ms: goneForMs }),
      lists: [...lists],
    })),
    cursor,
    has_more: hasMore,
  };
}
