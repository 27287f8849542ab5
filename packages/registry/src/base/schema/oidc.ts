// Sign-in through an OpenID Connect provider.

import type { XStatic } from "typebox/schema";

export const oidcPingSchema = {
  type: "object",
  properties: { url: { type: "string", maxLength: 2048 }, verify_cert: { type: "boolean" } },
} as const;

export const oidcOnboardSchema = {
  type: "object",
  required: ["username"],
  properties: { username: { type: "string", maxLength: 1024 } },
} as const;
export type ApiOidcOnboard = XStatic<typeof oidcOnboardSchema>;

/** An issuer URL that accounts belong to. Only those of the `current` one can sign in. */
export const oidcIssuerSchema = {
  type: "object",
  required: ["url", "accounts", "current"],
  properties: {
    url: { type: "string" },
    accounts: { type: "integer" },
    current: { type: "boolean" },
  },
} as const;
export type ApiOidcIssuer = XStatic<typeof oidcIssuerSchema>;

export const oidcMoveSchema = {
  type: "object",
  required: ["from"],
  properties: {
    from: { type: "string", maxLength: 2048 },
    dry_run: { type: "boolean" },
    groups_only: { type: "boolean" },
  },
} as const;
export type ApiOidcMove = XStatic<typeof oidcMoveSchema>;

/** `conflicts` names the first skipped accounts, each with its subject's account at the new URL. */
export const oidcMoveResultSchema = {
  type: "object",
  required: ["from", "to", "moved", "skipped", "conflicts"],
  properties: {
    from: { type: "string" },
    to: { type: "string" },
    moved: { type: "integer" },
    skipped: { type: "integer" },
    groups: { type: "integer" },
    conflicts: {
      type: "array",
      items: {
        type: "object",
        required: ["username", "new_username"],
        properties: { username: { type: "string" }, new_username: { type: "string" } },
      },
    },
  },
} as const;
export type ApiOidcMoveResult = XStatic<typeof oidcMoveResultSchema>;

/**
 * Why a sign-in failed. The portal gets it as `/sign-in?oidc_error=CODE`. It is a code and not a
 * message, so that a link cannot put its own text on the sign-in page.
 */
export type ApiOidcError = "state" | "denied" | "rejected" | "unavailable" | "disabled" | "moved";
