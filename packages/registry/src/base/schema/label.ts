// Labels.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const labelSchema = {
  type: "object",
  required: ["id", "name", "scope", "creation_time", "update_time"],
  properties: {
    id: { type: "integer" },
    name: { type: "string" },
    description: { type: "string" },
    color: { type: "string" },
    /** `g` for a global label, `p` for a project label. */
    scope: { type: "string", enum: ["g", "p"] },
    /** 0 for a global label. */
    project_id: { type: "integer" },
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiLabel = XStatic<typeof labelSchema>;

/** Clients send a whole label, even where only its id is used. */
export const labelRequestSchema = {
  type: "object",
  properties: {
    id: { type: "integer" },
    name: { type: "string", maxLength: 128 },
    description: { type: ["string", "null"], maxLength: 1024 },
    color: { type: ["string", "null"], maxLength: 32 },
    scope: { type: "string", maxLength: 8 },
    project_id: { type: ["integer", "null"] },
  },
} as const;
export type ApiLabelRequest = XStatic<typeof labelRequestSchema>;
