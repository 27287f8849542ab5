// The response of the token service (distribution's token authentication).

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

export const tokenSchema = {
  type: "object",
  required: ["token", "access_token", "expires_in", "issued_at"],
  properties: {
    token: { type: "string" },
    access_token: { type: "string" },
    /** Seconds. */
    expires_in: { type: "integer" },
    issued_at: time,
    scope: { type: "string" },
  },
} as const;
export type ApiToken = XStatic<typeof tokenSchema>;
