// The forms of browser login, as Harbor's portal sends them.

import type { XStatic } from "typebox/schema";

export const loginRequestSchema = {
  type: "object",
  required: ["principal", "password"],
  properties: {
    principal: { type: "string", maxLength: 1024 },
    password: { type: "string", maxLength: 1024 },
    /** Not in Harbor. A code from the authenticator, or a recovery code. */
    code: { type: "string", maxLength: 64 },
  },
} as const;
export type ApiLoginRequest = XStatic<typeof loginRequestSchema>;

export const userExistsRequestSchema = {
  type: "object",
  required: ["target", "value"],
  properties: {
    target: { type: "string", enum: ["username", "email"] },
    value: { type: "string", maxLength: 1024 },
  },
} as const;
