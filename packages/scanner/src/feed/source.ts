// The interface of a place that holds a feed: a web server or a directory.

import { ScanError } from "../model.ts";
import type { FeedProgress } from "./feed-update.ts";
import type { Input } from "./input.ts";
import type { Lanes } from "./lanes.ts";
import type { Spool } from "./spool.ts";

export interface Transfer {
  readonly spool: Spool;
  /** Limits the threads that convert records. */
  readonly threads: Lanes;
  readonly signal: AbortSignal;
  onProgress(progress: FeedProgress): void;
}

export interface Source {
  /** The URL or the directory. */
  readonly name: string;
  /** True if reading everything costs no download. */
  readonly isLocal: boolean;
  /**
   * Returns a text that changes whenever the result of `all` does, or a null version if the source
   * cannot tell. Returns null if the source does not have the ecosystem.
   */
  stat(ecosystem: string, signal: AbortSignal): Promise<{ version: string | null } | null>;
  /** Makes all records of the ecosystem available to the converter. */
  all(ecosystem: string, transfer: Transfer): Promise<Input>;
  /** Returns the bytes of a file in the ecosystem's folder, or null if there is no such file. */
  open(
    ecosystem: string,
    file: string,
    signal: AbortSignal,
  ): Promise<AsyncIterable<Uint8Array> | null>;
  close(): void;
}

/** A server answered with a status other than success or "not found". */
export class StatusError extends ScanError {
  readonly status: number;

  constructor(path: readonly string[], status: number) {
    super(`the request for ${path.join("/")} returned status ${status}`);
    this.status = status;
  }
}
