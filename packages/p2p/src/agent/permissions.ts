// The agent's short-lived, in-memory cache of read permissions.

import { createHash } from "node:crypto";
import type { Env } from "@sampan/env";
import type { BlobRequest } from "../wire/messages.ts";

export interface Permission {
  readonly bytes: number;
  /** The ticket to show to peers. Null if no supernode responded or the blob is in `content`. */
  readonly ticket: Uint8Array | null;
  /** The content of a small blob, or null if the blob must be downloaded. */
  readonly content: Uint8Array | null;
}

/** Lifetime of a grant from the source. Revoked access keeps working for this long. */
const rememberMs = 60_000;
/** Lifetime of a grant from a supernode. It is short because the supernode caches it too. */
const supernodeRememberMs = 5_000;
/** The oldest entry is evicted first; its client is then authorized again. */
const rememberedMax = 4_096;
/** Limit on the total size of the small blobs cached with their grants. */
const contentBytesMax = 8 * 1024 * 1024;

interface Remembered {
  readonly permission: Permission;
  /** Monotonic expiry time. */
  readonly until: number;
}

export class Permissions {
  readonly #env: Env;
  /** Keyed by client and blob, oldest first. */
  readonly #remembered = new Map<string, Remembered>();
  #contentBytes = 0;

  constructor(env: Env) {
    this.#env = env;
  }

  add(wanted: BlobRequest, permission: Permission, from: "supernode" | "source"): void {
    const key = callerKey(wanted);
    this.#forget(key);
    const lifeMs = from === "source" ? rememberMs : supernodeRememberMs;
    const until = this.#env.clock.monotonic() + lifeMs;
    this.#remembered.set(key, { permission, until });
    this.#contentBytes += permission.content?.length ?? 0;
    for (const oldest of this.#remembered.keys()) {
      if (this.#remembered.size <= rememberedMax && this.#contentBytes <= contentBytesMax) break;
      this.#forget(oldest);
    }
  }

  /** Returns null if the client must be authorized again. */
  find(wanted: BlobRequest): Permission | null {
    const key = callerKey(wanted);
    const found = this.#remembered.get(key);
    if (found === undefined) return null;
    if (this.#env.clock.monotonic() < found.until) return found.permission;
    this.#forget(key);
    return null;
  }

  #forget(key: string): void {
    this.#contentBytes -= this.#remembered.get(key)?.permission.content?.length ?? 0;
    this.#remembered.delete(key);
  }
}

/** Returns the cache key. The credential is hashed so that the cache holds no secrets. */
export function callerKey(wanted: BlobRequest): string {
  const caller = createHash("sha256").update(wanted.credential).digest("base64");
  return `${caller} ${blobName(wanted)}`;
}

function blobName({ registry, repository, digest }: BlobRequest): string {
  return `${registry}/${repository}@${digest}`;
}
