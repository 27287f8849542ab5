// Quotas.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/** Bytes. A limit of -1 means unlimited. */
const resourceListSchema = {
  type: "object",
  required: ["storage"],
  properties: { storage: { type: "integer" } },
} as const;

export const quotaSchema = {
  type: "object",
  required: ["id", "ref", "hard", "used", "creation_time", "update_time"],
  properties: {
    id: { type: "integer" },
    ref: {
      type: "object",
      required: ["id", "name", "owner_name"],
      properties: {
        id: { type: "integer" },
        name: { type: "string" },
        owner_name: { type: "string" },
      },
    },
    hard: resourceListSchema,
    used: resourceListSchema,
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiQuota = XStatic<typeof quotaSchema>;

export const quotaUpdateSchema = {
  type: "object",
  properties: {
    hard: { type: ["object", "null"], additionalProperties: { type: "integer" } },
  },
} as const;

/** Harbor's maximum: 1,024 TiB. */
export const storageLimitBytesMax = 2 ** 50;
