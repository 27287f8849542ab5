// Contract of a source, the upstream origin of blobs: a registry over HTTP (registry-source.ts), or
// the co-located registry's own blob store (composed in `server`).

import type { Result } from "@sampan/env";
import type { Digest, ProbeMiss } from "@sampan/oci/model";
import type { BlobRequest } from "../wire/messages.ts";

/** The names are part of the protocol between nodes. refusals.ts groups them by their effect. */
export type RefusalCause =
  | "denied"
  /** The login itself is wrong, whichever repository it asks for. */
  | "wrong-login"
  /** The registry refuses anonymous clients, whichever repository they ask for. */
  | "login-required"
  | "not-found"
  /** The image is deleted for good, or blocked by a pull policy or by law. */
  | "blocked"
  | "outage"
  /** Only the body of a GET can show whether this response to a HEAD is the registry's. */
  | "unconfirmed"
  | "declined"
  /** The content does not fit in a message between nodes. */
  | "too-large";

/**
 * An error response from the source, passed to the client unchanged. A 401 includes the source's
 * challenge, so that the client can fetch a token.
 */
export interface Refusal {
  readonly status: number;
  /** If absent, the status has the meaning that it has from a registry. */
  readonly cause?: RefusalCause;
  /** The WWW-Authenticate header, or null. */
  readonly challenge: string | null;
  /** A one-line message for the user. It contains no secrets. */
  readonly message: string;
  /** How long the source has asked this client to wait, with status 429 or 503. */
  readonly retryAfterMs?: number;
  /** The token service has returned 429. The status is still that of the registry. */
  readonly isTokenRateLimited?: true;
  /** What a Sampan registry means by its 404 to a probe. */
  readonly miss?: ProbeMiss;
}

/** A client of a repository. */
export type Caller = Pick<BlobRequest, "registry" | "repository" | "credential">;

export interface FoundBlob {
  readonly bytes: number;
  /** True if the source supports range requests. */
  readonly ranges: boolean;
  /** True if the source offers `pieceHashes` for this blob. */
  readonly hasPieceHashes?: boolean;
  /** True if the registry is down, and the response comes from the node's records. */
  readonly isRecalled?: boolean;
}

export interface PieceHashesRequest {
  /** The size of the blob. */
  readonly bytes: number;
}

export interface DeltaRequest {
  readonly base: Digest;
  /** The size of the blob that the delta gives. */
  readonly size: number;
  /** How long the registry may take to make it. */
  readonly waitMs: number;
}

export interface FoundDelta {
  readonly bytes: number;
  /** They are not verified. Aborting the request closes the connection. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface FoundManifest {
  readonly mediaType: string;
  readonly digest: string;
  readonly bytes: number;
  /** Null for a HEAD request. */
  readonly content: Uint8Array | null;
  /** True if the registry is known to have one permission for manifests and blobs, as Sampan has. */
  readonly coversBlobs?: boolean;
  /** True if the registry has announced that it serves nothing without a login. */
  readonly isLoginRequired?: boolean;
  /** True if the registry has announced that it serves deltas. */
  readonly hasDeltas?: boolean;
  /** Lets an agent report on its pull. Only a supernode's response has one. */
  readonly receipt?: Uint8Array | undefined;
  /**
   * Set if a supernode has answered from its records (`recalled`), or is too old to say whether it has
   * (`unknown`). The tag may then have moved since.
   */
  readonly freshness?: "recalled" | "unknown";
  /**
   * How the registry counts pulls. If absent, it counts a GET and ignores a HEAD.
   *
   * - `counted`: it has counted this request, which had `pulledAgoMs`.
   * - `limited`: a further GET could spend a pull limit.
   * - `recalled`: it is down, and the response comes from the node's records.
   */
  readonly pull?: "counted" | "limited" | "recalled";
}

export interface ManifestRequest extends Omit<BlobRequest, "digest"> {
  readonly reference: string;
  readonly head: boolean;
  readonly accept: string;
  /** Asks the registry to count a HEAD as a pull that happened this long ago. */
  readonly pulledAgoMs?: number;
  /** The value of `cacheHeader`, which names this node. */
  readonly cache?: string;
  /** Asks the registry not to count the request as a pull. */
  readonly isPreheat?: boolean;
  /** A periodic HEAD. It renews none of the node's records, and is never followed by a GET. */
  readonly isProbe?: boolean;
  /** Makes a probe ask for the blob with this digest. */
  readonly isBlob?: boolean;
}

/** A request for one page of the referrers of the manifest `digest`. */
export interface ReferrersRequest extends BlobRequest {
  /** The client's filter and position, without `?`. */
  readonly query: string;
}

export interface FoundReferrers {
  readonly mediaType: string;
  /** True if the registry has applied the filter `artifactType`. Otherwise the client does. */
  readonly isFiltered: boolean;
  /** The query of the next page, or empty on the last one. */
  readonly nextQuery: string;
  readonly content: Uint8Array;
}

/** Methods throw IoError `unreachable`, `stalled` or `interrupted` on a network failure. */
export interface Source {
  /**
   * Checks whether this client may read the blob. The result is never cached. `wholeBytes` announces a read
   * of the whole blob, of that size, which may then share the request. It does not change the result.
   */
  find(
    wanted: BlobRequest,
    signal: AbortSignal,
    wholeBytes?: number,
  ): Promise<Result<FoundBlob, Refusal>>;
  /**
   * Streams bytes [start, end) in chunks of any size. Throws `protocol` if the source returns a
   * different range. Leaving the stream early closes the connection.
   */
  read(
    wanted: BlobRequest,
    range: { readonly start: number; readonly end: number },
    signal: AbortSignal,
  ): Promise<Result<AsyncIterable<Uint8Array>, Refusal>>;
  /**
   * Returns the SHA-256 of each piece, concatenated, or null if the source has none for this client.
   * After `pending`, it is still computing them. They prove nothing about the digest.
   */
  pieceHashes?(
    wanted: BlobRequest,
    request: PieceHashesRequest,
    signal: AbortSignal,
  ): Promise<Uint8Array | "pending" | null>;
  /** Returns the layers from which the registry would make a delta of the blob, the best first. */
  listBases?(wanted: BlobRequest, signal: AbortSignal): Promise<Digest[]>;
  /** Returns null if the registry has no delta of the blob for this client in time. */
  readDelta?(
    wanted: BlobRequest,
    request: DeltaRequest,
    signal: AbortSignal,
  ): Promise<FoundDelta | null>;
  /** Returns a value that changes when the registry's earlier answers no longer count. */
  epochOf?(registry: string): string | null;
  /** Returns true if the source asked, with Retry-After, to delay this client's reads of the blob. */
  isDelayed?(wanted: BlobRequest): boolean;
  /** Returns true if the registry has passed the proof of possession for this blob before. */
  hasProved?(wanted: BlobRequest): boolean;
  /** Reports that the registry was accepted as a source of a blob whose digest is verified. */
  markProved?(wanted: BlobRequest): void;
  /**
   * Returns the token for which the source exchanges this client's password, or null if it uses
   * none. The token can only pull from this repository. It is known after the first request.
   * Throws an IoError if the token service fails.
   */
  pullCredential?(of: Omit<BlobRequest, "digest">, signal: AbortSignal): Promise<string | null>;
  /**
   * Drops the token that is cached for this login and repository, unless it was requested after
   * `afterMs`. Returns the time of that request, or null if no token is left.
   */
  keepTokenAfter?(of: Caller, afterMs: number): number | null;
  manifest(wanted: ManifestRequest, signal: AbortSignal): Promise<Result<FoundManifest, Refusal>>;
  /** Absent if the source is no registry. A registry without the referrers API refuses with 404. */
  referrers?(
    wanted: ReferrersRequest,
    signal: AbortSignal,
  ): Promise<Result<FoundReferrers, Refusal>>;
}

/**
 * How long `pieceHashes` may answer `pending`: a minute, and the time to hash the blob at 20 MB/s, up to ten
 * minutes. A container may be waiting, so a read of the whole blob then verifies its ranges.
 */
export function pendingMsMax(bytes: number): number {
  return Math.min(60_000 + bytes / 20_000, 600_000);
}
