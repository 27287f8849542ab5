// Accounts that are imported from another registry with their credentials. Harbor has no such API.

import type { XStatic } from "typebox/schema";

const text = { type: "string", maxLength: 512 } as const;
const token = { type: "string", maxLength: 16_384 } as const;
/** PBKDF2 in the PHC string format. */
const hash = { type: "string", maxLength: 255 } as const;

const oidcTokensSchema = {
  type: "object",
  properties: {
    access_token: token,
    refresh_token: token,
    id_token: token,
    expiry: { type: "string", maxLength: 64 },
  },
} as const;
export type ApiOidcTokens = XStatic<typeof oidcTokensSchema>;

/** An omitted field stays unchanged. */
export const userImportSchema = {
  type: "object",
  required: ["origin", "username"],
  properties: {
    /** Identifies the account at its source. Only a request with the same origin changes it again. */
    origin: { ...text, minLength: 1 },
    username: text,
    email: text,
    realname: text,
    comment: text,
    sysadmin_flag: { type: "boolean" },
    disabled: { type: "boolean" },
    password_hash: hash,
    /** Finds the user by name in the configured directory. */
    ldap: { type: "boolean" },
    oidc: {
      type: "object",
      required: ["issuer", "subject"],
      properties: {
        issuer: { ...text, minLength: 1 },
        subject: { ...text, minLength: 1 },
        cli_secret: { type: "string", minLength: 1, maxLength: 128 },
        tokens: oidcTokensSchema,
      },
    },
    dry_run: { type: "boolean" },
  },
} as const;
export type ApiUserImport = XStatic<typeof userImportSchema>;

export const robotImportSchema = {
  type: "object",
  required: ["name"],
  properties: {
    /** The name of an existing robot, without the prefix: `ci` or `team+ci`. */
    name: text,
    secret_hash: hash,
    /** The robot's duration counts from this time, in seconds since the epoch. */
    created_at: { type: "integer", minimum: 0, maximum: 253_402_300_799 },
    dry_run: { type: "boolean" },
  },
} as const;
export type ApiRobotImport = XStatic<typeof robotImportSchema>;

export const importedAccountSchema = {
  type: "object",
  required: ["name", "kept", "needs_secret"],
  properties: {
    name: { type: "string" },
    /** The fields that have changed both here and at the source, and keep their value here. */
    kept: { type: "array", items: { type: "string" } },
    /** The email address is invalid or another account's, and was not stored. */
    email_refused: { type: "boolean" },
    disabled: { type: "boolean" },
    /** No password or secret has been imported or set. */
    needs_secret: { type: "boolean" },
  },
} as const;
export type ApiImportedAccount = XStatic<typeof importedAccountSchema>;
