// The interface of a place that holds a feed: a web server or a directory.

import type { MemoryBudget } from "@sampan/env/memory";
import { ScanError } from "../model.ts";
import type { FeedProgress } from "./feed-update.ts";
import type { Input } from "./input.ts";
import type { Lanes } from "./lanes.ts";
import type { Spool } from "./spool.ts";

export interface Transfer {
  readonly spool: Spool;
  /** Limits the threads that convert records. */
  readonly threads: Lanes;
  readonly memory: MemoryBudget;
  readonly signal: AbortSignal;
  onProgress(progress: FeedProgress): void;
}

export interface SourceStat {
  /** Changes whenever the result of `all` does. Null if the source cannot tell. */
  readonly version: string | null;
  /** The modification time of the archive or of the newest file, or 0 if it is unknown. */
  readonly fileMs: number;
}

export interface Source {
  /** The URL or the directory. */
  readonly name: string;
  /** True if reading everything costs no download. */
  readonly isLocal: boolean;
  /** Returns null if the source does not have the ecosystem. */
  stat(ecosystem: string, signal: AbortSignal): Promise<SourceStat | null>;
  /** Makes all records of the ecosystem available to the converter. */
  all(ecosystem: string, transfer: Transfer): Promise<Input>;
  /** Returns the bytes of a file in the ecosystem's folder, or at the top for `.`, or else null. */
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
