// Personal access tokens, which tools use in place of a user's password. Harbor has none.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/**
 * Marks the token that `sampan login` saves in place of a password. It ends with that password, unlike
 * the tokens that a user created and may use elsewhere. Stored tokens have this text, so it cannot change.
 */
export const savedLoginDescription = "Created by sampan login";

const fields = {
  id: { type: "integer" },
  name: { type: "string" },
  description: { type: "string" },
  /** Allows only reading, listing and pulling. */
  read_only: { type: "boolean" },
  /** Null allows all of the user's projects. */
  projects: { anyOf: [{ type: "array", items: { type: "string" } }, { type: "null" }] },
  created_at: time,
  /** Null if the token never expires. */
  expires_at: { type: ["string", "null"], format: "date-time" },
  /** Accurate to a day. Null if the token was never used. */
  last_used_at: { type: ["string", "null"], format: "date-time" },
} as const;

const required = ["id", "name", "read_only", "projects", "created_at", "expires_at"] as const;

export const accessTokenSchema = { type: "object", required, properties: fields } as const;
export type ApiAccessToken = XStatic<typeof accessTokenSchema>;

/** The only response that contains the secret. */
export const accessTokenCreatedSchema = {
  type: "object",
  required: [...required, "secret"],
  properties: { ...fields, secret: { type: "string" } },
} as const;
export type ApiAccessTokenCreated = XStatic<typeof accessTokenCreatedSchema>;

export const accessTokenRequestSchema = {
  type: "object",
  required: ["name"],
  properties: {
    name: { type: "string", minLength: 1, maxLength: 64 },
    description: { type: ["string", "null"], maxLength: 255 },
    /** Null creates a token that never expires. */
    expires_in_days: { type: ["integer", "null"], minimum: 1, maximum: 36_500 },
    read_only: { type: ["boolean", "null"] },
    projects: {
      type: ["array", "null"],
      minItems: 1,
      maxItems: 100,
      items: { type: "string", maxLength: 255 },
    },
  },
} as const;
export type ApiAccessTokenRequest = XStatic<typeof accessTokenRequestSchema>;
