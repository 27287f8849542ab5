// The second factor of local accounts. Harbor has none.

import type { XStatic } from "typebox/schema";
import { accessTokenCreatedSchema, accessTokenRequestSchema } from "./access-token.ts";
import { loginRequestSchema } from "./session.ts";

/** What a user with a correct password must do next: send a code, or first set up an authenticator. */
export type SecondFactorStep = "code" | "enrol";

/** The message of a 401 response contains one of these. */
export const secondFactorPhrases = {
  code: "has a second factor",
  enrol: "must set up a second factor",
} as const;

const texts = { type: "array", items: { type: "string" } } as const;

export const authenticatorKeySchema = {
  type: "object",
  required: ["secret", "uri", "qr"],
  properties: {
    /** In base32. */
    secret: { type: "string" },
    uri: { type: "string" },
    /** The rows of the URI's QR code with its border, where 1 is dark and 0 is light. */
    qr: texts,
  },
} as const;
export type ApiAuthenticatorKey = XStatic<typeof authenticatorKeySchema>;

export const enrolmentRequestSchema = {
  type: "object",
  required: ["principal", "password", "secret", "code"],
  properties: {
    ...loginRequestSchema.properties,
    secret: { type: "string", pattern: "^[A-Z2-7]{32}$" },
    /** Asks for an access token in place of a browser session. */
    token: accessTokenRequestSchema,
  },
} as const;
export type ApiEnrolmentRequest = XStatic<typeof enrolmentRequestSchema>;

export const recoveryCodesSchema = {
  type: "object",
  required: ["recovery_codes"],
  properties: {
    recovery_codes: texts,
    /** Present if an enrolment asked for it and it could be created. */
    token: accessTokenCreatedSchema,
  },
} as const;
export type ApiRecoveryCodes = XStatic<typeof recoveryCodesSchema>;

export const tokenLoginRequestSchema = {
  type: "object",
  required: ["principal", "password", "token"],
  properties: { ...loginRequestSchema.properties, token: accessTokenRequestSchema },
} as const;
