// The names that an administrator has taken from the upstreams of mirrors and virtual projects.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const overrideSchema = {
  type: "object",
  required: ["name", "origin", "creator", "creation_time"],
  properties: {
    /** A project, with every name under it, or one repository. */
    name: { type: "string" },
    /** `upgrade` marks a name that was local under an earlier release, until it is declared. */
    origin: { type: "string", enum: ["declared", "upgrade"] },
    /** Empty if the origin is `upgrade`. */
    creator: { type: "string" },
    creation_time: time,
  },
} as const;
export type ApiOverride = XStatic<typeof overrideSchema>;
