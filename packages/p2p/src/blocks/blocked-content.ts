// Drops the manifests, blobs and deltas of blocked images from a node's cache, once for each block.
//
// Nothing here may break another image or a running container during an outage. So a blob stays if another
// recorded image uses it, and for as long as a lazily pulled container may be reading it.

import { type Env, errorMessage } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { type BlockEntry, conceal, type Digest, isConcealed } from "@sampan/oci/model";
import type { PieceStore } from "../pieces/piece-store.ts";
import type { PrivateContent } from "../source/private-content.ts";
import type { PublicContent } from "../source/public-content.ts";

/** The items leave the cache when their running downloads have ended. Those that it lacks are skipped. */
export type RemoveCached = (digests: readonly Digest[]) => Promise<void>;

export interface BlockedContentDeps {
  readonly publicContent?: PublicContent | undefined;
  readonly privateContent?: PrivateContent | undefined;
  readonly pieces: Pick<PieceStore, "list">;
  readonly removeCached?: RemoveCached | undefined;
}

/** A blob counts as mounted for this long after a read of a range. */
const mountedMs = 10 * 60_000;
const mountedMax = 8_192;

export class BlockedContent {
  readonly #env: Env;
  readonly #deps: BlockedContentDeps;
  readonly #undropped: Set<Digest>;
  readonly #mounted: BoundedCache<Digest, true>;

  constructor(env: Env, deps: BlockedContentDeps, undropped: readonly Digest[]) {
    this.#env = env;
    this.#deps = deps;
    this.#undropped = new Set(undropped);
    this.#mounted = new BoundedCache({ max: mountedMax, clock: env.clock, ttlMs: mountedMs });
    // Mounts outlive the process, and the earlier one's reads are not known.
    for (const { digest } of deps.pieces.list()) this.noteRange(digest);
  }

  get undropped(): Digest[] {
    return [...this.#undropped];
  }

  noteRange(digest: Digest): void {
    this.#mounted.set(digest, true);
  }

  add(entries: readonly BlockEntry[]): void {
    if (entries.length === 0) return;
    const { privateContent, publicContent } = this.#deps;
    const parts = new Map(
      [publicContent, privateContent].flatMap((records) => records?.partsByManifest() ?? []),
    );
    const named = new Set(entries.flatMap(({ digest, manifests }) => [digest, ...manifests]));
    const refused = new Set([
      ...named.values().filter((digest) => !isConcealed(digest)),
      ...parts.keys().filter((digest) => named.has(conceal(digest))),
    ]);
    // The block of a deleted image may list no blobs, but this node's own records name them.
    const doomed = new Set([...refused, ...entries.flatMap(({ blobs }) => blobs)]);
    for (const digest of doomed) for (const part of parts.get(digest) ?? []) doomed.add(part);
    const used = new Set([...parts].flatMap(([user, its]) => (doomed.has(user) ? [] : its)));
    for (const digest of doomed.difference(used).union(refused)) this.#undropped.add(digest);
  }

  /** Returns true if `undropped` has changed. It never rejects. */
  async drop(): Promise<boolean> {
    const due = this.undropped.filter((digest) => !this.#mounted.has(digest));
    if (due.length === 0) return false;
    try {
      await this.#deps.removeCached?.(due);
    } catch (error) {
      const reason = errorMessage(error);
      this.#env.log.warn("cannot drop a blocked image from the cache; retrying", { reason });
      return false;
    }
    for (const digest of due) this.#undropped.delete(digest);
    return true;
  }
}
