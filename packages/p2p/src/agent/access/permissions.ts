// The agent's short-lived, in-memory cache of read permissions.

import { hash } from "node:crypto";
import { type Env, ownBytes } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Caller } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";

export interface Permission {
  readonly bytes: number;
  /** The ticket to show to peers. Null if no supernode responded or the blob is in `content`. */
  readonly ticket: Uint8Array | null;
  /** Monotonic time of a ticket that was requested in advance. */
  readonly issuedAt?: number | undefined;
  /** The content of a small blob, or null if the blob must be downloaded. */
  readonly content: Uint8Array | null;
  /** True if the supernode has no room for the whole blob, and gives tickets only for segments. */
  readonly isInSegments?: boolean;
}

/** Lifetime of a grant from the source. Revoked access keeps working for this long. */
const rememberMs = 60_000;
/** Lifetime of a grant from a supernode, which caches it too, or from the records in an outage. */
const supernodeRememberMs = 5_000;
/** The client of an evicted entry is authorized again. */
const rememberedMax = 4_096;
/** Limit on the total size of the small blobs cached with their grants. */
const contentBytesMax = 8 * 1024 * 1024;

export class Permissions {
  /** Keyed by client and blob. */
  readonly #remembered: BoundedCache<string, Permission>;

  constructor(env: Env) {
    this.#remembered = new BoundedCache({
      clock: env.clock,
      max: contentBytesMax,
      // The minimum size limits the number of entries.
      sizeOf: ({ content }) => Math.max(content?.length ?? 0, contentBytesMax / rememberedMax),
    });
  }

  add(wanted: BlobRequest, permission: Permission, from: "supernode" | "source" | "records"): void {
    const lifeMs = from === "source" ? rememberMs : supernodeRememberMs;
    const content = permission.content && ownBytes(permission.content);
    this.#remembered.set(callerKey(wanted), { ...permission, content }, lifeMs);
  }

  /** Returns null if the client must be authorized again. */
  find(wanted: BlobRequest): Permission | null {
    // Entries expire in about the order in which they were added, so a read keeps that order.
    return this.#remembered.peek(callerKey(wanted)) ?? null;
  }
}

/** Returns the cache key. */
export function callerKey(wanted: BlobRequest): string {
  // A supernode grants a whole layer, a part and the size differently.
  const need = wanted.isHead ? "size" : wanted.isPart ? "part" : "whole";
  return `${need} ${loginKey(wanted)}@${wanted.digest}`;
}

/** Names a client of a repository. The credential is hashed so that caches hold no secrets. */
export function loginKey({ credential, registry, repository }: Caller): string {
  return `${hash("sha256", credential, "base64")} ${registry}/${repository}`;
}
