// The requests that the blob store and backups send to an object store: S3 or Azure Blob Storage.
//
// Throttled requests, server errors and broken connections are retried, so the service may execute any
// request twice. Callers must allow for that.

import type { RetryOptions } from "./retries.ts";

export const defaultIdleTimeoutMs = 30_000;
/**
 * Socket buffers accept megabytes at once, and the sender cannot see them drain. A large write on a
 * slow link therefore looks idle after its last chunk, and gets a multiple of the idle timeout.
 */
export const largeWriteBytes = 1024 * 1024;
export const largeWriteTimeoutFactor = 4;
/** Per client. A pull holds one connection for as long as it lasts. */
export const connectionsMax = 1_024;

export interface RequestOptions extends Partial<RetryOptions> {
  /** A request is retried after its connection was idle for this long. Default: 30 s. */
  readonly idleTimeoutMs?: number;
  /**
   * Wraps each attempt, up to the response's headers, which its result has in `response.headers`. An
   * `IoError` that it throws is not retried.
   */
  readonly aroundAttempt?: <T>(attempt: () => Promise<T>) => Promise<T>;
  /**
   * With `off`, `onlyNew` and `complete` replace an existing object. `auto`, the default, is `on` unless
   * the service rejects the condition.
   */
  readonly conditionalWrites?: "auto" | "on" | "off";
}

/** A body need not be in memory, so it is read once for its checksums and again for each attempt. */
export interface ChunkedBody {
  readonly byteLength: number;
  /** Every call yields the same bytes. */
  chunks(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export type ObjectBody = Uint8Array | ChunkedBody;

export interface ObjectStat {
  /** It is in an online tier of Intelligent-Tiering, where any read moves it to the dearest one. */
  readonly isTiered?: true;
  readonly bytes: number;
  readonly modifiedMs: number;
  readonly metadata: Readonly<Record<string, string>>;
}

export interface ObjectContent {
  /** The `Content-Length` of the response, or null if it has none. */
  readonly bytes: number | null;
  readonly body: AsyncIterable<Uint8Array>;
}

export interface ObjectRange {
  readonly start: number;
  readonly end: number;
}

export interface PutOptions {
  /** Names consist of lower-case letters and hyphens. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** Fails with 409 or 412 if the object exists, provided the service supports conditional writes. */
  readonly onlyNew?: boolean;
}

export interface ObjectKeys {
  readonly keys: readonly string[];
  readonly more: boolean;
}

export interface Multipart {
  readonly key: string;
  readonly uploadId: string;
}

export interface Part {
  readonly uploadId: string;
  readonly number: number;
  readonly bytes: ObjectBody;
}

/** Methods throw `IoError`. A missing bucket or container is never reported as a missing object. */
export interface Objects {
  /** The service's name in messages. */
  readonly service: "S3" | "Azure";
  /** Is false if the last listing of multipart uploads showed that the service lacks the request. */
  readonly listsMultiparts: boolean;
  put(key: string, bytes: ObjectBody, options?: PutOptions): Promise<void>;
  /** Returns the bytes [start, end), or all of them. Fails with `not-found`. */
  get(key: string, range: ObjectRange | null): Promise<ObjectContent>;
  /** Reads a small object into memory. Returns null if it does not exist. */
  read(key: string): Promise<Buffer | null>;
  head(key: string, abortSignal?: AbortSignal): Promise<ObjectStat | null>;
  /** Idempotent. */
  delete(key: string): Promise<void>;
  /**
   * Deletes up to 1,000 objects. It continues after failures other than `unavailable`, then throws the
   * first failure. Idempotent.
   */
  deleteAll(keys: readonly string[]): Promise<void>;
  /**
   * Lists the keys that start with `prefix`, after `after`, in ascending order of their UTF-8 bytes. Any
   * page may be short or empty. Callers delete what a listing lacks, so one that is cut short throws.
   */
  pages(prefix: string, after?: string | null, pageKeysMax?: number): AsyncGenerator<ObjectKeys>;
  /**
   * Lists one level, where a subfolder is a key that ends with a slash. A service has this if `pages` may
   * put `a/b` before `a-b`, as Azure's hierarchical namespace does, so that `after` cannot skip a folder.
   */
  children?(folder: string): AsyncGenerator<ObjectKeys>;
  /** Returns the first `limit` keys of `pages`, and fewer only if there are no more. */
  list(prefix: string, after: string | null, limit: number): Promise<ObjectKeys>;
  /** Checks with one request that the prefix can be listed. */
  checkListing(prefix: string): Promise<void>;
  /** Starts a multipart upload and returns its ID. A retry may start a second one; see `multiparts`. */
  startMultipart(key: string): Promise<string>;
  /** Uploads a part and returns its ETag, an opaque text that names exactly these bytes. */
  putPart(key: string, part: Part): Promise<string>;
  /** Joins the parts into a new object. Fails with `not-found` if the service no longer has them. */
  complete(
    key: string,
    uploadId: string,
    parts: readonly { readonly etag: string }[],
  ): Promise<void>;
  /** Lets the service free the parts. Idempotent. */
  abort(key: string, uploadId: string): Promise<void>;
  /** Returns the multipart uploads of this key whose parts stay until they are aborted. */
  multiparts(key: string): Promise<string[]>;
  /** Like `multiparts`, for all keys that start with `prefix`. */
  multipartsUnder(prefix: string): Promise<Multipart[]>;
  /** Returns a URL that lets anyone read this one object for `seconds`. */
  signedUrl(key: string, seconds: number): Promise<string>;
  close(): void;
}
