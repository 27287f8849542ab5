// Turns the fields of the signer dialog into a request.

import type { ApiSignerRequest } from "@sampan/registry/schema";

export const signerFields = {
  key: ["public_key"],
  keyless: ["identity", "issuer", "trusted_root"],
  certificate: ["certificates", "subject", "timestamp_certificates"],
} as const;
export type SignerType = keyof typeof signerFields;
export type SignerField = "name" | (typeof signerFields)[SignerType][number];
export type SignerValues = Record<SignerField, string> & { type: SignerType };

export function hasPrivateKey(text: string): boolean {
  return /-----BEGIN [A-Z0-9 ]*PRIVATE KEY/.test(text);
}

/** Includes only the fields of the chosen type. An identity with `*` is sent as a pattern. */
export function signerRequestOf(values: SignerValues): ApiSignerRequest {
  const request: ApiSignerRequest = { name: values.name.trim(), type: values.type };
  for (const field of signerFields[values.type]) {
    const text = values[field].trim();
    if (text === "") continue;
    request[field === "identity" && text.includes("*") ? "identity_pattern" : field] = text;
  }
  return request;
}
