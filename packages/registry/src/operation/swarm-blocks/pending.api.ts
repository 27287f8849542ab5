// Lists the nodes that have not confirmed a block.

import { failed, read, reply, route, subjectIn } from "../../access/index.ts";
import { mayInSystem, pendingBlocksSchema, waitingText } from "../../base/index.ts";
import { readPending } from "./agents.store.ts";
import { isKnownCopy, readBlockHold } from "./publication.store.ts";
import type { BlockSync } from "./sync.job.ts";

export interface PendingDeps {
  readonly sync: Pick<BlockSync, "problems">;
}

/** A request for one digest lists all of its nodes. */
const listedMax = 10;

export const pendingBlockRoutes = [
  route({
    operation: "sampanListPendingBlocks",
    method: "GET",
    path: "/api/v2.0/system/p2p/pending-blocks",
    access: { system: "block:list" },
    schema: {
      query: { type: "object", properties: { digest: { type: "string", maxLength: 255 } } },
      reply: pendingBlocksSchema,
    },
    async handle(context, request, { sync }: PendingDeps) {
      const { digest: only } = request.query;
      const [{ agents, byDigest, isBlocked }, hold, subject] = await read(context, (reader) =>
        Promise.all([
          readPending(reader, only),
          readBlockHold(reader),
          subjectIn(reader, request.identity, null),
        ]),
      );
      if (!isBlocked && only !== undefined) return failed("not-found", `${only} is not blocked`);
      const namedMax = mayInSystem(subject, "running:list")
        ? only === undefined
          ? listedMax
          : agents
        : 0;
      const held = isKnownCopy(hold)
        ? "sending blocks to nodes"
        : "lifting earlier blocks on nodes";
      return reply(200, {
        node_count: agents,
        problems: [
          ...(hold === null ? [] : [`${held} is ${waitingText(hold)}`]),
          ...(isKnownCopy(hold) ? [] : sync.problems()),
        ],
        blocks: [...byDigest].map(([digest, pending]) => ({
          digest,
          pending_count: pending.length,
          pending_nodes: pending
            .slice(0, namedMax)
            .map(({ id, name, needsUpgrade }) => ({ id, name, needs_upgrade: needsUpgrade })),
        })),
      });
    },
  }),
];
