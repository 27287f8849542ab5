// Parses the settings for server-side encryption in S3, which blobs and backups have separately.

import { err, ok } from "@sampan/env";
import type { S3Encryption } from "@sampan/oci/s3";
import { type Kind, normalize } from "./kind.ts";

export type EncryptionMode = "sse-s3" | "sse-kms" | "off";

/** AWS's tools use the values of the request header. YAML tools may rewrite `off` as `false`. */
const modes = new Map<string, EncryptionMode>([
  ["sse-s3", "sse-s3"],
  ["aes256", "sse-s3"],
  ["sse-kms", "sse-kms"],
  ["aws:kms", "sse-kms"],
  ["off", "off"],
  ["false", "off"],
]);

export const encryptionMode: Kind<EncryptionMode> = {
  name: "mode",
  placeholder: "MODE",
  allowed: "sse-s3 (or AES256), sse-kms (or aws:kms), or off",
  parse(text) {
    const mode = modes.get(normalize(text));
    return mode === undefined ? err("is not a supported kind of encryption") : ok(mode);
  },
};

export const kmsKeyId: Kind<string> = {
  name: "key ID",
  placeholder: "KEY",
  allowed: "the ID, alias or ARN of a KMS key, of up to 2048 characters",
  parse(text) {
    const id = text.trim();
    return /^[\x21-\x7e]{1,2048}$/.test(id) ? ok(id) : err("is not a key ID");
  },
};

/** A key ID implies SSE-KMS, so no other mode may be given with it. */
export function conflictsWithKey(mode: EncryptionMode | null, keyId: string | null): boolean {
  return keyId !== null && mode !== null && mode !== "sse-kms";
}

/** Returns undefined if the bucket's default applies. */
export function encryptionOf(
  mode: EncryptionMode | null,
  keyId: string | null,
): S3Encryption | undefined {
  if (keyId !== null || mode === "sse-kms") return { type: "sse-kms", keyId };
  return mode === "sse-s3" ? { type: mode } : undefined;
}
