// Who belongs to the swarm: join tokens and evictions. They change no content, and an eviction may be
// urgent, so read-only mode allows them.

import {
  type ApiReply,
  type Context,
  denyIfExpiring,
  failed,
  pagedReply,
  pageOf,
  pageQuery,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiEviction,
  arrayOf,
  evictedNodeSchema,
  evictionSchema,
  isoTime,
  joinTokenRequestSchema,
  joinTokenSchema,
  pathParams,
  swarmControlSchema,
} from "../../base/index.ts";
import { findNodeNames, recordEviction } from "./evicted-names.store.ts";
import { changeEverywhere, type EvictionChange } from "./eviction.ts";
import { type Supernodes, whyUnusable } from "./supernodes.ts";

export interface SwarmNodeDeps {
  readonly supernodes: Supernodes;
}

const base = "/api/v2.0/system/p2p";
/** Only administrators have these permissions; they cannot be granted to robots. */
const readAccess = { system: "configuration:read" } as const;
const change = {
  access: { system: "configuration:update" },
  audit: "configuration",
  evenReadOnly: true,
} as const;
const evictionSchemas = {
  params: pathParams({ node: { type: "string", maxLength: 64 } }),
  reply: evictionSchema,
} as const;
const { page, page_size } = pageQuery;

export const swarmNodeRoutes = [
  route({
    operation: "sampanGetSwarmControl",
    method: "GET",
    path: `${base}/control`,
    access: readAccess,
    schema: { reply: swarmControlSchema },
    async handle(_context, _request, { supernodes }: SwarmNodeDeps) {
      const listed = (await supernodes.survey()).map(({ name, access, reason }) => ({
        name,
        access,
        ...(reason !== undefined && { reason }),
      }));
      return reply(200, { supernodes: listed });
    },
  }),
  route({
    operation: "sampanCreateJoinToken",
    method: "POST",
    path: `${base}/join-tokens`,
    ...change,
    schema: { body: joinTokenRequestSchema, reply: joinTokenSchema },
    async handle({ env }, { body: { hours }, identity }, { supernodes }: SwarmNodeDeps) {
      // A node that has joined stays a member after the token has expired.
      const denied = denyIfExpiring(identity, "create a join token");
      if (denied !== null) return denied;
      const surveyed = await supernodes.survey();
      const port = surveyed.find(({ access }) => access === "all")?.port;
      if (port === undefined) {
        const remedy = "run `sampan supernode token` on a supernode's machine";
        return failed(
          "precondition",
          `cannot create a join token: ${whyUnusable(surveyed)}; ${remedy}`,
        );
      }
      const expiry_time = isoTime(env.clock.now() + hours * 3_600_000);
      const made = await port.call("POST", "/nodes/join-tokens", { hours });
      if (!made.ok) return failed("unavailable", `supernode ${port.name}: ${made.error.message}`);
      const [address, token] = [String(made.value["address"]), String(made.value["token"])];
      const headers = { "Cache-Control": "no-store" };
      return { status: 201, headers, body: { address, token, expiry_time } };
    },
  }),
  route({
    operation: "sampanListEvictedNodes",
    method: "GET",
    path: `${base}/evictions`,
    access: readAccess,
    schema: {
      query: { type: "object", required: ["page", "page_size"], properties: { page, page_size } },
      reply: arrayOf(evictedNodeSchema),
    },
    async handle(context, { query, url }, { supernodes }: SwarmNodeDeps) {
      const ids = new Set((await supernodes.survey()).flatMap(({ state }) => state?.evicted ?? []));
      const shown = pageOf([...ids].sort(), query);
      const names = await read(context, (reader) => findNodeNames(reader, shown));
      const body = shown.map((id, at) => ({ id, name: names[at] }));
      return pagedReply(url, query, { total: ids.size, body });
    },
  }),
  route({
    operation: "sampanEvictNode",
    method: "PUT",
    path: `${base}/evictions/:node`,
    ...change,
    schema: evictionSchemas,
    handle: (context, { params: { node } }, deps: SwarmNodeDeps) =>
      changeEviction(context, deps, { node, isEvicted: true }),
  }),
  route({
    operation: "sampanReadmitNode",
    method: "DELETE",
    path: `${base}/evictions/:node`,
    ...change,
    schema: evictionSchemas,
    handle: async (context, { params: { node }, identity }, deps: SwarmNodeDeps) =>
      // The node's certificate and its join token become valid again.
      denyIfExpiring(identity, "readmit a node") ??
      (await changeEviction(context, deps, { node, isEvicted: false })),
  }),
];

/** A change that no supernode confirmed may still take effect, so it gets a 200 and an audit entry. */
async function changeEviction(
  { env, store }: Context,
  { supernodes }: SwarmNodeDeps,
  { node, isEvicted }: EvictionChange,
): Promise<ApiReply<ApiEviction>> {
  if (!/^[0-9a-f]{32}$/.test(node))
    return failed("bad-request", "a node ID has 32 hexadecimal digits");
  const surveyed = await supernodes.survey();
  if (surveyed.some(({ access }) => access === "all")) {
    const { nodeName, ...body } = await changeEverywhere(env.clock, surveyed, { node, isEvicted });
    const name = await recordEviction(store, { node, isEvicted, name: nodeName });
    return { status: 200, body, audited: { name } };
  }
  const [verb, flag] = isEvicted ? ["evict", ""] : ["readmit", "--undo "];
  const remedy = `run \`sampan swarm evict ${flag}${node}\` on a supernode's machine`;
  return failed("precondition", `cannot ${verb} the node: ${whyUnusable(surveyed)}; ${remedy}`);
}
