// How far the blocks of images have reached the swarm.

import type { XStatic } from "typebox/schema";
import { arrayOf } from "./api.ts";

const text = { type: "string" } as const;
const count = { type: "integer" } as const;
const listVersion = {
  type: "object",
  required: ["id", "version"],
  properties: { id: text, version: count },
} as const;

/** It is sent beside the preheat token, so a supernode that lacks this token still serves the rest. */
export const controlTokenHeader = "sampan-control-token";

/** A supernode's response to `GET /blocks` on its job port. */
export const supernodeBlocksSchema = {
  type: "object",
  required: ["lists", "agents", "cursor", "has_more"],
  properties: {
    lists: arrayOf({
      ...listVersion,
      properties: { ...listVersion.properties, registry: text, blocks: count },
    }),
    /** The agents that have changed since the request's cursor. */
    agents: arrayOf({
      type: "object",
      required: ["id", "name", "takes_blocks", "lists"],
      properties: {
        id: text,
        name: text,
        takes_blocks: { type: "boolean" },
        /** Absent while the agent is connected. */
        gone_for_ms: count,
        /** What it has confirmed. */
        lists: arrayOf(listVersion),
      },
    }),
    cursor: text,
    has_more: { type: "boolean" },
    /** Present if the caller may not send blocks. It names the remedy. */
    refusal: text,
  },
} as const;
export type ApiSupernodeBlocks = XStatic<typeof supernodeBlocksSchema>;

export const pendingBlocksSchema = {
  type: "object",
  required: ["node_count", "problems", "blocks"],
  properties: {
    /** The agents that were connected in the last 30 days. */
    node_count: count,
    /** Why the blocks may not reach some nodes, which may then be missing from the counts too. */
    problems: arrayOf(text),
    /** Only the blocks that some node has not confirmed. */
    blocks: arrayOf({
      type: "object",
      required: ["digest", "pending_count", "pending_nodes"],
      properties: {
        digest: text,
        pending_count: count,
        /** The first ten, or all if the request names the digest. It needs `running:list`. */
        pending_nodes: arrayOf({
          type: "object",
          required: ["id", "name", "needs_upgrade"],
          properties: { id: text, name: text, needs_upgrade: { type: "boolean" } },
        }),
      },
    }),
  },
} as const;
export type ApiPendingBlocks = XStatic<typeof pendingBlocksSchema>;
