// Authenticated encryption with AES-256-GCM. A box is nonce ‖ ciphertext ‖ tag.

import { createCipheriv, createDecipheriv, createHash } from "node:crypto";
import type { Env } from "@sampan/env";

export const keyBytes = 32;
export const nonceBytes = 12;
const tagBytes = 16;
const algorithm = "aes-256-gcm";

/** The box opens only for the same `purpose`. */
export function encrypt(env: Env, key: Uint8Array, purpose: string, content: Uint8Array): Buffer {
  const nonce = env.random.bytes(nonceBytes);
  const cipher = createCipheriv(algorithm, key, nonce).setAAD(Buffer.from(purpose));
  return Buffer.concat([nonce, cipher.update(content), cipher.final(), cipher.getAuthTag()]);
}

/** Returns null if the box is damaged, or was made with another key or for another purpose. */
export function decrypt(key: Uint8Array, purpose: string, box: Buffer): Buffer | null {
  try {
    const nonce = box.subarray(0, nonceBytes);
    const decipher = createDecipheriv(algorithm, key, nonce, { authTagLength: tagBytes });
    decipher.setAAD(Buffer.from(purpose)).setAuthTag(box.subarray(-tagBytes));
    return Buffer.concat([decipher.update(box.subarray(nonceBytes, -tagBytes)), decipher.final()]);
  } catch {
    return null;
  }
}

/** It starts with a letter, so that YAML never reads it as a number. */
export function fingerprintOf(key: Uint8Array): string {
  return `k${createHash("sha256").update("key id ").update(key).digest("hex").slice(0, 15)}`;
}
