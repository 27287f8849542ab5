// What /v2/ and the proxy cache need of deltas. The delivery area implements it (ADR 0077).

import type { Scratch } from "@sampan/delta";
import type { Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import type { DeltaBase, Digest, RepositoryName } from "@sampan/oci/model";
import type { BlobOf, FoundBlob } from "../blobs/blob-links.ts";
import type { ManifestStat } from "../manifests/manifests.ts";

/** Two blobs that the repository has. */
export interface BlobPair {
  readonly repository: RepositoryName;
  readonly base: FoundBlob & { readonly digest: Digest };
  readonly target: FoundBlob & { readonly digest: Digest };
}

export interface Rebuild {
  readonly base: FoundBlob;
  /** It is not trusted. An error that it throws is passed on. */
  readonly delta: AsyncIterable<Uint8Array>;
  readonly digest: Digest;
  readonly size: number;
  /** The longest wait for other rebuilds to end. By default there is no limit. */
  readonly waitMs?: number;
  readonly signal?: AbortSignal;
}

export interface Deltas {
  /** Ranks the layers that the blob has probably replaced, among the manifests that pass `isShown`. */
  findBases(
    reader: Reader,
    blob: BlobOf,
    isShown: (manifest: ManifestStat) => Promise<boolean>,
  ): Promise<DeltaBase[]>;
  /** Returns the cached delta, which the caller must not dispose of, or the reason why there is none. */
  get(pair: BlobPair, waitMs: number): Promise<Result<Scratch | "pending", string>>;
  /** Returns the verified blob, or the reason why there is none. */
  rebuild(request: Rebuild): Promise<Result<Scratch, string>>;
  /** Makes the deltas of a new image in advance, if a client has asked for bases in its repository. */
  notePush(repository: RepositoryName, manifest: Digest): void;
}
