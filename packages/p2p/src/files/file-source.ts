// Contract of a source of files that are named by URL. The origin (HTTP, FTP), the swarm and the
// client of a local agent all implement it, so `dfget` and the proxy work the same way with each.

import type { Result } from "@sampan/env";
import type { Refusal } from "../source/source.ts";

export interface FileRequest {
  /** An http, https, ftp or ftps URL. It may contain credentials, so it is never logged whole. */
  readonly url: string;
  /** Request headers for the origin, with lower-case names. They may contain credentials. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** Query parameters that do not change the content, such as a signature and its expiry time. */
  readonly filteredQueryParams: readonly string[];
  /** The digest that the caller will check. An agent that has such a file does not download it. */
  readonly digest?: string;
}

export interface FileInfo {
  /** Null if the origin does not report a size. */
  readonly bytes: number | null;
  /**
   * An opaque value that changes whenever the content does. Null if the origin offers no reliable
   * one. Such a file is read in a single request, and is neither resumed nor shared.
   */
  readonly version: string | null;
  /** If false, a read from an offset also transfers the bytes before it. */
  readonly ranges: boolean;
  /** Response headers that describe the content, such as content-type and etag, in lower case. */
  readonly headers: Readonly<Record<string, string>>;
}

export interface FileRange {
  readonly start: number;
  /** Exclusive. Null reads to the end of the file. */
  readonly end: number | null;
  /** True if the reader has finished with each chunk when it asks for the next, which may overwrite it. */
  readonly mayReuseChunks?: boolean;
}

/** Methods throw IoError `unreachable`, `stalled` or `interrupted` on a network failure. */
export interface FileSource {
  /** Checks that this caller may read the file, and describes its current version. */
  stat(file: FileRequest, signal: AbortSignal): Promise<Result<FileInfo, Refusal>>;
  /**
   * Streams a range of the version that `info` describes. If that version is gone, this call
   * or the stream throws IoError `changed`, and the caller must discard what it has read. Leaving
   * the stream early closes the connection.
   */
  read(
    file: FileRequest,
    info: FileInfo,
    range: FileRange,
    signal: AbortSignal,
  ): Promise<Result<AsyncIterable<Uint8Array>, Refusal>>;
}

export interface DescribedFile {
  readonly info: FileInfo;
  /** The whole file, of exactly this version. */
  readonly content?: { readonly bytes: Uint8Array; readonly from: "supernode" | "source" };
}

/** A source that saves the caller a request for each small file. */
export interface DescribingSource extends FileSource {
  /** Like `stat`, for a caller that will read the whole file. */
  describe(file: FileRequest, signal: AbortSignal): Promise<Result<DescribedFile, Refusal>>;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly isDirectory: boolean;
}
