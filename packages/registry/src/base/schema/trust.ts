// The trusted signers of a project or of the whole system.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const signerType = { type: "string", enum: ["key", "keyless", "certificate"] } as const;
const shortText = { type: "string", maxLength: 2048 } as const;
const pem = { type: "string", maxLength: 256 * 1024 } as const;

/** Each type of signer has its own fields. A field of another type is an error. */
export const signerRequestSchema = {
  type: "object",
  required: ["name", "type"],
  properties: {
    name: { type: "string", maxLength: 64 },
    type: signerType,
    /** key: a public key, as PEM. */
    public_key: pem,
    /** keyless: the exact identity. Give either this or `identity_pattern`. */
    identity: shortText,
    /** keyless: a pattern for the whole identity, in which `*` matches any text. */
    identity_pattern: shortText,
    /** keyless: the URL of the OIDC issuer. */
    issuer: shortText,
    /** keyless: the text of Sigstore's `trusted_root.json`. */
    trusted_root: { type: "string", maxLength: 256 * 1024 },
    /** certificate: the root certificates, as PEM. */
    certificates: pem,
    /** certificate: the distinguished name of the signing certificate, or `*` for any. */
    subject: shortText,
    /** certificate, optional: the root certificates of timestamp authorities, as PEM. */
    timestamp_certificates: pem,
  },
} as const;
export type ApiSignerRequest = XStatic<typeof signerRequestSchema>;

/** Responses leave out the trusted root, because of its size, unless a list asks for it. */
export const signerSchema = {
  type: "object",
  required: ["name", "type", "scope", "creator", "creation_time"],
  properties: {
    name: { type: "string" },
    type: signerType,
    scope: { type: "string", enum: ["project", "system"] },
    public_key: { type: "string" },
    /** The SHA-256 of the public key's DER encoding. */
    fingerprint: { type: "string" },
    identity: { type: "string" },
    identity_pattern: { type: "string" },
    issuer: { type: "string" },
    trusted_root: { type: "string" },
    certificates: { type: "string" },
    subject: { type: "string" },
    timestamp_certificates: { type: "string" },
    creator: { type: "string" },
    creation_time: time,
  },
} as const;
export type ApiSigner = XStatic<typeof signerSchema>;

/** The formats whose last signer was removed. Their signatures are still verified, and so rejected. */
export const withdrawnTrustSchema = {
  type: "object",
  required: ["formats"],
  properties: {
    formats: {
      type: "array",
      maxItems: 2,
      items: { type: "string", enum: ["cosign", "notation"] },
    },
    /** Read-only: a signature only has to be present. For a project, the system's signers count too. */
    accepts_any_signature: { type: "boolean" },
  },
} as const;
export type ApiWithdrawnTrust = XStatic<typeof withdrawnTrustSchema>;
