// The blob store interface, implemented on a filesystem (filesystem.ts), on S3 (s3/) and in memory
// (memory.ts). Every implementation must pass conformance.ts.
//
// A location is chosen when an upload starts and is never reused. A blob is published by the
// metadata record that references its location, not by a rename. Bytes are durable before a blob
// record references them. Bytes without a blob, manifest or upload record are swept.

import type { SideFiles } from "./side-files.ts";

export type BlobLocation = string & { readonly brand: "BlobLocation" };

export const deletedTogetherMax = 128;

/** The `IoError` code of a writer that finds that another one has changed or committed its upload. */
export const uploadConflict = "upload-conflict";

/**
 * Methods throw `IoError` with the code `disk-full`, `not-found`, `io`, or `unavailable` if a retry
 * may succeed.
 */
export interface BlobStore {
  /** The name of the equivalent storage driver in Harbor. The default is `filesystem`. */
  readonly provider?: string;
  /** Each call costs requests over a network, so the registry stages small uploads elsewhere. */
  readonly isRemote?: boolean;
  readonly sideFiles: SideFiles;
  /** Starts an empty upload at a new location. Creates the file but does not sync it. */
  create(): Promise<BlobUpload>;
  /**
   * Like `create`, at a location from a backup. Nothing may be stored there: otherwise this call or
   * the commit fails, and the stored bytes stay. A store without this method cannot be restored into.
   */
  createAt?(location: BlobLocation): Promise<BlobUpload>;
  /**
   * Opens an upload for appending, after a pause or a restart. Returns null if it does not exist. A
   * committed upload can be opened and committed again, but appending fails with `uploadConflict`.
   */
  open(location: BlobLocation): Promise<BlobUpload | null>;
  /** Returns the stored size and modification time, or null if nothing is stored. */
  stat(location: BlobLocation): Promise<BlobStat | null>;
  /**
   * Describes the bytes [start, end) for the HTTP layer to send, without checking that they exist.
   * If the store cannot read the parts of an upload, reading completes it: only a commit may
   * follow.
   */
  body(location: BlobLocation, range: { readonly start: number; readonly end: number }): BlobBody;
  /** Idempotent: deleting a missing blob is not an error. */
  delete(location: BlobLocation): Promise<void>;
  /**
   * Deletes up to `deletedTogetherMax` blobs. It continues after failures other than `unavailable`,
   * then throws the first failure. An upload that was not committed may stay, for the sweep.
   */
  deleteAll(locations: readonly BlobLocation[]): Promise<void>;
  /**
   * Returns false while another installation may need these bytes; `delete` and `deleteAll` then do
   * nothing. Absent if the store has only one user.
   */
  mayDelete?(): Promise<boolean>;
  /** Returns true if a commit that the metadata store has lost may have made a blob of this upload. */
  mayBeAcknowledged?(location: BlobLocation): Promise<boolean>;
  /** Returns true unless this installation holds the only claim. It is one reason not to delete. */
  isContested?(): Promise<boolean>;
  /** Returns true if the claims are gone, as with an unmounted volume. A missing blob then proves nothing. */
  isDetached?(): Promise<boolean>;
  /**
   * Lists up to `limit` locations after `after` in ascending order, for the sweep and `store
   * check`.
   */
  list(after: BlobLocation | null, limit: number): Promise<BlobLocation[]>;
  /** Returns the capacity of the storage, or null if it has no known limit. */
  space(): Promise<BlobSpace | null>;
  /** Frees space for the rest of a refused upload that was sent in full, if that is within reach. */
  makeRoom?(sentBytes: number, storedBytes: number): Promise<void>;
}

/** The folder of a blob store that has one empty entry for each installation that uses the store. */
export const claimsName = "sampan.claims";

/** Tells claims from files that other programs leave in their folder. */
export function isClaimId(name: string): boolean {
  return /^[0-9a-f-]{36}$/.test(name);
}

/** The entries of `claimsName`. Methods are idempotent and throw `IoError`. */
export interface ClaimList {
  list(): Promise<string[]>;
  add(id: string): Promise<void>;
  remove(id: string): Promise<void>;
}

export interface BlobSpace {
  readonly totalBytes: number;
  /** The bytes available to this process. */
  readonly freeBytes: number;
}

export interface BlobStat {
  /** The store reports that it is not archived, and a test read would raise the price of keeping it. */
  readonly isTiered?: true;
  readonly bytes: number;
  /** Wall clock of the last append, milliseconds since the epoch. */
  readonly modifiedMs: number;
}

/**
 * Calls must not overlap. Writers in different processes may have the same location open: committed
 * bytes never change, and `commit` succeeds only if the location holds exactly what this writer
 * opened and appended. A writer that loses such a race fails, usually with `uploadConflict`.
 *
 * A power failure may lose uncommitted bytes, even in the middle of the upload, so a writer that
 * resumes afterwards must hash the stored bytes. After `append`, `commit` or `close` fails, the
 * content on disk is unknown (a failed write-back is reported only once), and the location may only
 * be deleted. The exception is `unavailable`: the upload keeps at least the bytes of its last
 * successful `close`, and can be opened again, unless it `isStranded`.
 */
export interface BlobUpload {
  readonly location: BlobLocation;
  /** The bytes stored before `open`, plus those that `append` has acknowledged. */
  readonly bytes: number;
  /**
   * Identifies the stored bytes as of `open`, and after `close` the bytes that this writer stored. A
   * hash from an earlier request is valid only if the revision is still the same. Absent if the store
   * only ever appends, so that the length is enough.
   */
  readonly revision?: string;
  /** True if the bytes are final, so that appending would fail. */
  readonly isComplete?: boolean;
  /** True after an `unavailable` that no later writer can recover from. */
  readonly isStranded?: boolean;
  /**
   * Announces that this many more bytes follow, as the `rest` of the blob or as a `chunk` that may not
   * be the last. Throws `disk-full` if they cannot fit.
   */
  expect?(bytes: number, part: "rest" | "chunk"): Promise<void>;
  /** Appends the chunk. The caller may reuse the buffer once the promise resolves. */
  append(chunk: Uint8Array): Promise<void>;
  /** Makes the appended bytes and the directory entry durable, then closes the upload. */
  commit(): Promise<void>;
  /**
   * Closes the file and keeps the bytes, so that `open` can resume. Idempotent. Throws if a write
   * that was already acknowledged turns out to have failed.
   */
  close(): Promise<void>;
}

export interface BlobStream extends AsyncIterable<Uint8Array> {
  /** True if nothing else uses the chunks, so that the consumer may free their memory. */
  readonly hasOwnChunks?: boolean;
}

export type BlobBody =
  | { readonly type: "file"; readonly path: string; readonly start: number; readonly end: number }
  | { readonly type: "bytes"; readonly bytes: Uint8Array }
  | {
      readonly type: "stream";
      /** `chunkBytes` returns the size that the consumer prefers for the next chunk. */
      readonly open: (chunkBytes?: () => number) => Promise<BlobStream>;
      /** True if the stream follows `chunkBytes`, and reads nothing ahead. */
      readonly isUnbuffered?: boolean;
      /** Continues a stream that was closed early. The range counts from the start of this body. */
      readonly reopen?: (range: {
        readonly start: number;
        readonly end: number;
      }) => Promise<BlobStream>;
      readonly bytes: number;
      /** Returns a temporary URL from which a redirected client can fetch the whole blob. */
      readonly signedUrl?: () => Promise<string>;
    };
