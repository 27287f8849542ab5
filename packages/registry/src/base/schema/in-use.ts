// The running images that a deletion would take, and the nodes that an operator drops.

import type { XStatic } from "typebox/schema";

export const inUseImagesMax = 20;
export const inUseNodesMax = 5;

export const inUseSchema = {
  type: "object",
  required: ["images", "total"],
  properties: {
    /** The first `inUseImagesMax`. */
    images: {
      type: "array",
      items: {
        type: "object",
        required: ["repository", "digest", "nodes"],
        properties: {
          repository: { type: "string" },
          /** As the nodes report it. */
          digest: { type: "string" },
          nodes: { type: "integer" },
          /** The first `inUseNodesMax`, if the caller has the permission `running:list`. */
          node_names: { type: "array", items: { type: "string" } },
        },
      },
    },
    total: { type: "integer" },
  },
} as const;
export type ApiInUse = XStatic<typeof inUseSchema>;

export const silentNodesMax = 1_000;

export const silentNodesSchema = {
  type: "object",
  required: ["items", "total"],
  properties: {
    /** The first `silentNodesMax`. */
    items: {
      type: "array",
      items: {
        type: "object",
        required: ["source", "source_name", "node", "name", "dropped"],
        properties: {
          source: { type: "string" },
          source_name: { type: "string" },
          node: { type: "string" },
          name: { type: "string" },
          dropped: { type: "boolean" },
        },
      },
    },
    total: { type: "integer" },
  },
} as const;
export type ApiSilentNodes = XStatic<typeof silentNodesSchema>;

export const forgottenNodesSchema = {
  type: "object",
  required: ["nodes"],
  properties: { nodes: { type: "integer" } },
} as const;
export type ApiForgottenNodes = XStatic<typeof forgottenNodesSchema>;
