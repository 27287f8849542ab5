// Which nodes have pulled an image. A roll-out that the caller may not see is treated as unknown.

import { err, ok, type Result } from "@sampan/env";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  pagedReply,
  pageOf,
  pageQuery,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiRollOut,
  type ApiRollOutView,
  arrayOf,
  type RollOutNodeState,
  rollOutNodeSchema,
  rollOutNodeStates,
  rollOutSchema,
  rollOutSupernodeSchema,
  rollOutViewSchema,
} from "../../base/index.ts";
import type { FindViewer, Viewer } from "./roll-out-access.ts";
import type { MergedRollOut } from "./roll-outs.core.ts";
import type { RollOutReader } from "./roll-outs.ts";

export interface RollOutDeps {
  readonly reader: RollOutReader;
  readonly findViewer: FindViewer;
}

/** A supernode returns no more nodes at a time. */
const nodesPerPageMax = 500;
const pulledStates: readonly (RollOutNodeState | undefined)[] = ["done", "pulling", "failed"];

const text = { type: "string", maxLength: 512 } as const;
const paging = { page: pageQuery.page, page_size: pageQuery.page_size } as const;
const params = { type: "object", required: ["id"], properties: { id: text } } as const;

export const rollOutRoutes = [
  route({
    operation: "sampanListRollOuts",
    method: "GET",
    path: "/api/v2.0/p2p/roll-outs",
    access: "user",
    schema: {
      query: {
        type: "object",
        required: ["page", "page_size"],
        properties: {
          ...paging,
          /** The exact repository, without the registry. */
          repository: text,
          /** The digest of an index, or of an image that nodes pulled. */
          digest: text,
          /** A part of `registry/repository:tag@digest`, in any case. */
          search: text,
        },
      },
      reply: arrayOf(rollOutSchema),
    },
    async handle(context, { identity, query, url }, { reader, findViewer }: RollOutDeps) {
      const { repository, digest, search = "" } = query;
      const matching = (await reader.list()).rollOuts
        .map(({ rollOut }) => rollOut)
        .filter((each) => !repository || each.repository === repository)
        .filter((each) => !digest || each.digest === digest || each.manifests.includes(digest))
        .filter((each) => searchedText(each).includes(search.trim().toLowerCase()));
      const viewer = await findViewer(context, identity, matching);
      const shown = matching.filter((each) => viewer.visibleNodes(each) !== null);
      return pagedReply<ApiRollOut>(url, query, {
        total: shown.length,
        body: pageOf(shown, query),
      });
    },
  }),
  route({
    operation: "sampanGetRollOut",
    method: "GET",
    path: "/api/v2.0/p2p/roll-outs/:id",
    access: "user",
    schema: { params, reply: rollOutViewSchema },
    async handle(context, request, deps: RollOutDeps) {
      const found = await findVisible(context, request, deps);
      if (!found.ok) return found.error;
      const { listed, viewer, visibleNodes } = found.value;
      const detail = await deps.reader.detail(listed);
      if (!detail.ok) return supernodeFailed(viewer, detail.error);
      if (detail.value === null) return notFound();
      const slowest = visibleNodes === "none" ? [] : detail.value.slowest;
      return reply(200, { ...detail.value, slowest, visible_nodes: visibleNodes });
    },
  }),
  route({
    operation: "sampanListRollOutNodes",
    method: "GET",
    path: "/api/v2.0/p2p/roll-outs/:id/nodes",
    access: "user",
    schema: {
      params,
      query: {
        type: "object",
        required: ["page", "page_size"],
        properties: {
          ...paging,
          state: { type: "string", enum: rollOutNodeStates },
          /** A part of the node's name, in any case. */
          name: text,
        },
      },
      reply: arrayOf(rollOutNodeSchema),
    },
    async handle(context, request, deps: RollOutDeps) {
      const found = await findVisible(context, request, deps);
      if (!found.ok) return found.error;
      const { listed, viewer, visibleNodes } = found.value;
      const { state, name, page, page_size } = request.query;
      if (visibleNodes === "none") {
        const { repository } = listed.rollOut;
        return failed(
          "forbidden",
          `listing the nodes needs the permission to push to ${repository}`,
        );
      }
      if (visibleNodes === "pulled" && !pulledStates.includes(state)) {
        const remedy = "set state to done, pulling or failed";
        return failed("forbidden", `only administrators can list the other nodes; ${remedy}`);
      }
      const limit = Math.min(page_size, nodesPerPageMax);
      const nodes = await deps.reader.nodes(listed, {
        state,
        name,
        offset: (page - 1) * limit,
        limit,
      });
      if (!nodes.ok) return supernodeFailed(viewer, nodes.error);
      if (nodes.value === null) return notFound();
      const { total, nodes: body } = nodes.value;
      return pagedReply(request.url, { page, page_size: limit }, { total, body });
    },
  }),
  route({
    operation: "sampanListRollOutSupernodes",
    method: "GET",
    path: "/api/v2.0/p2p/roll-out-supernodes",
    access: "user",
    schema: { reply: arrayOf(rollOutSupernodeSchema) },
    async handle(context, { identity }, { reader, findViewer }: RollOutDeps) {
      const [{ supernodes }, viewer] = await Promise.all([
        reader.list(),
        findViewer(context, identity, []),
      ]);
      return reply(
        200,
        viewer.seesSupernodes ? supernodes : supernodes.map(({ state }) => ({ state })),
      );
    },
  }),
];

interface Visible {
  readonly listed: MergedRollOut;
  readonly viewer: Viewer;
  readonly visibleNodes: ApiRollOutView["visible_nodes"];
}

async function findVisible(
  context: Context,
  { identity, params }: ApiRequest<{ readonly id: string }>,
  { reader, findViewer }: RollOutDeps,
): Promise<Result<Visible, ApiReply>> {
  const { rollOuts, supernodes } = await reader.list();
  const listed = rollOuts.find(({ rollOut }) => rollOut.id === params.id);
  const viewer = await findViewer(context, identity, listed ? [listed.rollOut] : []);
  const visibleNodes = listed && viewer.visibleNodes(listed.rollOut);
  if (listed && visibleNodes) return ok({ listed, viewer, visibleNodes });
  // The roll-out may be on that supernode. A hidden one must get the same response.
  const down = supernodes.find(({ state }) => state === "down");
  return err(down ? supernodeFailed(viewer, `${down.url}: ${down.error}`) : notFound());
}

function searchedText({ registry, repository, tag, digest }: ApiRollOut): string {
  return `${registry}/${repository}${tag === undefined ? "" : `:${tag}`}@${digest}`.toLowerCase();
}

function notFound(): ApiReply {
  return failed("not-found", "roll-out not found");
}

function supernodeFailed(viewer: Viewer, cause: string): ApiReply {
  const what = viewer.seesSupernodes ? `the supernode ${cause}` : "a supernode";
  return failed("unavailable", `cannot read the roll-out from ${what}`);
}
