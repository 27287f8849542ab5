// Caches recent verification results, so that a request costs one hash instead of a scrypt or
// signature check. Cache keys are hashes with a per-process secret, so the cache holds no
// credentials. Hot path.

import { hash } from "node:crypto";
import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";

/** A change made by another process takes effect here within this time. */
export const revalidateMs = 2_000;

/**
 * Beyond this size the least recently used entry is evicted, and is verified again on its next use.
 */
const cachedMax = 10_000;

/**
 * The keys under which credentials are cached. They never leave the process and no client supplies
 * one, so a secret prefix is enough. An HMAC would allocate a native object for each request.
 */
export function createCredentialKeys(env: Env): (credential: string) => string {
  const secret = Buffer.from(env.random.bytes(32)).toString("hex");
  return (credential) => hash("sha256", secret + credential, "base64");
}

export function createCredentialCache<Value>({ clock }: Env): BoundedCache<string, Value> {
  return new BoundedCache({ max: cachedMax, clock });
}
