// Sign-in through an OpenID Connect provider.

import type { XStatic } from "typebox/schema";

export const oidcPingSchema = {
  type: "object",
  properties: { url: { type: "string", maxLength: 2048 }, verify_cert: { type: "boolean" } },
} as const;
export type ApiOidcPing = XStatic<typeof oidcPingSchema>;

export const oidcOnboardSchema = {
  type: "object",
  required: ["username"],
  properties: { username: { type: "string", maxLength: 1024 } },
} as const;
export type ApiOidcOnboard = XStatic<typeof oidcOnboardSchema>;

/**
 * Why a sign-in failed. The portal gets it as `/sign-in?oidc_error=CODE`. It is a code and not a
 * message, so that a link cannot put its own text on the sign-in page.
 */
export type ApiOidcError = "state" | "denied" | "rejected" | "unavailable" | "disabled" | "email";
