// Hashes that were imported from Harbor: PBKDF2 (RFC 8018) with a 16-byte result, in the PHC string
// format. The first login replaces one (rehash.ts).
//
//   $pbkdf2-<sha1 or sha256>$i=4096$<salt, base64>$<hash, base64>

import { pbkdf2, timingSafeEqual } from "node:crypto";
import { promisify } from "node:util";

/** Harbor uses up to 600,000. The limit bounds the time that one check holds the queue. */
export const iterationsMax = 1_000_000;

const grammar =
  /^\$pbkdf2-(sha1|sha256)\$i=([1-9]\d{0,6})\$([A-Za-z0-9+/]{0,128})\$([A-Za-z0-9+/]{22})$/;

export interface ImportedHash {
  readonly digest: string;
  readonly iterations: number;
  readonly salt: Buffer;
  readonly hash: Buffer;
}

/** Returns null for any other format, and for parameters beyond the limits. */
export function parseImportedHash(text: string): ImportedHash | null {
  const [, digest, iterations, salt = "", hash = ""] = grammar.exec(text) ?? [];
  if (digest === undefined || Number(iterations) > iterationsMax) return null;
  return {
    digest,
    iterations: Number(iterations),
    salt: Buffer.from(salt, "base64"),
    hash: Buffer.from(hash, "base64"),
  };
}

/** The secret is not normalized, because Harbor hashes the bytes that the client sent. */
export async function matchesImportedHash(
  secret: string,
  { digest, iterations, salt, hash }: ImportedHash,
): Promise<boolean> {
  const derived = await promisify(pbkdf2)(secret, salt, iterations, hash.length, digest);
  return timingSafeEqual(derived, hash);
}
