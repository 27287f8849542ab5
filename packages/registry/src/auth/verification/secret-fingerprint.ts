// A short fingerprint of a secret's hash, used to detect that the secret has changed.

import { createHash } from "node:crypto";

const fingerprintChars = 16;
const inherited = /^\$.*\$was=([\w-]+)$/;

/**
 * Clients can read the fingerprint in their tokens. It reveals nothing, because the hash is salted.
 */
export function secretFingerprint(secretHash: string): string {
  return (
    inherited.exec(secretHash)?.[1] ??
    createHash("sha256").update(secretHash).digest("base64url").slice(0, fingerprintChars)
  );
}

/** Gives a new hash of the same secret the old one's fingerprint, so tokens and sessions stay valid. */
export function withFingerprintOf(oldHash: string, newHash: string): string {
  return `${newHash}$was=${secretFingerprint(oldHash)}`;
}
