// Robot secrets. A generated secret is too long to brute-force, so a salted SHA-256 hash is enough,
// and a login takes microseconds instead of the 150 ms of a password. A chosen secret is hashed
// like a password (passwords.ts).
//
//   $sha256$<salt, base64url>$<hash, base64url>

import { createHash, timingSafeEqual } from "node:crypto";
import type { Env } from "@sampan/env";
import { generatePassword } from "../passwords/passwords.ts";

const saltBytes = 16;
const scheme = "$sha256$";

export interface MadeSecret {
  readonly secret: string;
  readonly hash: string;
}

export function makeRobotSecret(env: Env): MadeSecret {
  let secret = generatePassword(env);
  while (robotSecretWeakness(secret) !== null) secret = generatePassword(env);
  return { secret, hash: hashMadeSecret(env, secret) };
}

/** `secret` must be a generated one. */
export function hashMadeSecret(env: Env, secret: string): string {
  const salt = Buffer.from(env.random.bytes(saltBytes)).toString("base64url");
  return `${scheme}${salt}$${digest(salt, secret).toString("base64url")}`;
}

/** Harbor generates 32 random letters and digits, of which about 25 are distinct. */
export function isMadeByHarbor(secret: string): boolean {
  return /^[A-Za-z0-9]{32}$/.test(secret) && new Set(secret).size >= 18;
}

export function isMadeSecret(hash: string): boolean {
  return hash.startsWith(scheme);
}

/** `hash` must be the hash of a generated secret. */
export function isRightSecret(secret: string, hash: string): boolean {
  const [salt = "", expected = ""] = hash.slice(scheme.length).split("$");
  const found = digest(salt, secret);
  const known = Buffer.from(expected, "base64url");
  return known.length === found.length && timingSafeEqual(found, known);
}

function digest(salt: string, secret: string): Buffer {
  return createHash("sha256").update(salt).update("$").update(secret).digest();
}

/**
 * Applies Harbor's rules, which its clients also check. Returns the reason for rejection, or null.
 */
export function robotSecretWeakness(secret: string): string | null {
  const isLong = secret.length >= 8 && secret.length <= 128;
  const isMixed = /[a-z]/.test(secret) && /[A-Z]/.test(secret) && /\d/.test(secret);
  if (isLong && isMixed) return null;
  return (
    "the secret must have 8 to 128 characters, including a lower-case letter, an " +
    "upper-case letter and a digit"
  );
}
