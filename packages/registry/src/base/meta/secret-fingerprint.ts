// A short fingerprint of a secret's hash, used to detect that the secret has changed.

import { createHash } from "node:crypto";

const fingerprintChars = 16;
const inherited = /^\$.*\$was=([\w-]+)$/;

/**
 * Clients can read the fingerprint in their tokens. It reveals nothing, because the hash is salted.
 */
export function secretFingerprint(secretHash: string): string {
  return inherited.exec(secretHash)?.[1] ?? digestOf(secretHash);
}

function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, fingerprintChars);
}

/** Gives a new hash of the same secret the old one's fingerprint, so tokens and sessions stay valid. */
export function withFingerprintOf(oldHash: string, newHash: string): string {
  return `${newHash}$was=${secretFingerprint(oldHash)}`;
}

/**
 * Gives a password's hash a new fingerprint, which ends its sessions and registry tokens. The password
 * stays valid. The last `was` part counts, and the first one keeps the original fingerprint.
 *
 * An imported hash cannot carry these parts. It is left alone, since the first login replaces it.
 */
export function withNewFingerprint(hash: string): string {
  if (!hash.startsWith("$scrypt$")) return hash;
  const next = digestOf(`after ${hash}`);
  return [hash.split("$was=")[0], originalFingerprint(hash), next].join("$was=");
}

/** Returns the fingerprint from before any `withNewFingerprint`, which changes only with the secret. */
export function originalFingerprint(hash: string): string {
  return secretFingerprint(hash.replace(/^(\$scrypt\$.*?\$was=[\w-]+)\$was=.*/, "$1"));
}
