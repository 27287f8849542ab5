// Lists the silent nodes, and lets an operator drop those that are gone for good without waiting.

import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiForgottenNodes,
  type ApiSilentNodes,
  forgottenNodesSchema,
  silentNodesMax,
  silentNodesSchema,
  withSnapshot,
} from "../../base/index.ts";
import { allDroppedNodes, forgetNode, silentAfterMs, timedNodes } from "./silence.store.ts";
import { withSourceNames } from "./source-names.store.ts";

const name = { type: "string", minLength: 1, maxLength: 320 } as const;
const query = {
  type: "object",
  properties: { node: name, source: name, silent: { type: "boolean" } },
} as const;
type Query = XStatic<typeof query>;

type FoundNode = ApiSilentNodes["items"][number];
type UnnamedNode = Omit<FoundNode, "source_name">;

export const silenceRoutes = [
  route({
    operation: "sampanListSilentNodes",
    method: "GET",
    path: "/api/v2.0/running/silent-nodes",
    access: { system: "running:list" },
    schema: { reply: silentNodesSchema },
    async handle(context: Context): Promise<ApiReply<ApiSilentNodes>> {
      const nodes = await findNodes(context, { silent: true });
      return reply(200, { items: nodes.slice(0, silentNodesMax), total: nodes.length });
    },
  }),
  route({
    operation: "sampanForgetRunningNodes",
    method: "DELETE",
    path: "/api/v2.0/running/nodes",
    // It ends the protection of images in every project, so only administrators may do it.
    access: { system: "configuration:update" },
    audit: "configuration",
    schema: { query, reply: forgottenNodesSchema },
    handle: forget,
  }),
];

async function forget(
  context: Context,
  { query: given }: ApiRequest<unknown, Query>,
): Promise<ApiReply<ApiForgottenNodes>> {
  // A mistyped filter would otherwise drop more than the caller meant.
  const unknown = Object.keys(given).find((each) => !Object.hasOwn(query.properties, each));
  if (unknown !== undefined)
    return failed("bad-request", `unknown filter "${unknown.slice(0, 64)}"`);
  if (given.node === undefined && given.silent !== true)
    return failed("bad-request", "give a node, or silent=true to forget all silent nodes");
  const nodes = await findNodes(context, given);
  if (given.node !== undefined && nodes.length === 0)
    return failed("not-found", `${given.silent ? "silent " : ""}node ${given.node} not found`);
  if (nodes.length > 1 && given.silent !== true) {
    const some = nodes
      .slice(0, 5)
      .map(({ source_name, node }) => `${node} of the source ${source_name}`);
    return failed(
      "conflict",
      `several nodes match: ${some.join(", ")}; give the ID and source, or select the silent ones`,
    );
  }
  for (const node of nodes) {
    const forgotten = await forgetNode(context.store, node);
    if (!forgotten.ok) return commitFailed(forgotten.error);
  }
  return reply(200, { nodes: nodes.length });
}

/** A node that was dropped counts as silent. */
async function findNodes({ env, store }: Context, given: Query): Promise<FoundNode[]> {
  const found: UnnamedNode[] = [];
  const listed = new Set<string>();
  const consider = ({ source, node, name, dropped }: UnnamedNode, isSilent: boolean): void => {
    const key = JSON.stringify([source, node]);
    const isNamed = given.node === undefined || given.node === node || given.node === name;
    if (!isNamed || listed.has(key)) return;
    listed.add(key);
    if (isSilent || given.silent !== true) found.push({ source, node, name, dropped });
  };
  for await (const each of timedNodes(env.clock, store))
    consider({ ...each, dropped: false }, each.silentMs >= silentAfterMs);
  for await (const each of allDroppedNodes(store)) consider({ ...each, dropped: true }, true);
  const named = await withSnapshot(store, (reader) => withSourceNames(reader, found));
  const { source: wanted } = given;
  return named.filter((each) => [undefined, each.source, each.source_name].includes(wanted));
}
