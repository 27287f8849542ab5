// Contract of preheating: loading an image or a file into caches before any client requests it.

import type { Result } from "@sampan/env";
import type { FileRequest } from "../../files/file-source.ts";

export interface PreheatImage {
  readonly type: "image";
  /** `host` or `host:port`, as the nodes' container runtimes name the registry. */
  readonly registry: string;
  readonly repository: string;
  /** A tag or a digest. */
  readonly reference: string;
  /**
   * An Authorization header, or "" for anonymous access. A Basic credential is exchanged for a
   * token if the registry requires one, and only the token is sent to the nodes.
   */
  readonly credential: string;
  /**
   * The platforms to take from an index, as `os/architecture[/variant]`, or `["all"]`. If empty,
   * each node takes its own platform, and the `supernode` scope takes all.
   */
  readonly platforms: readonly string[];
  /** If true, each node's container runtime then pulls the image. Only for an operator's jobs. */
  readonly pull?: boolean;
  /** If true, nodes load only what the image's recorded start read. */
  readonly startup?: boolean;
}

export interface PreheatFile extends FileRequest {
  readonly type: "file";
}

/** `zone` and `all` select among the agents that are connected when the job starts running. */
export type PreheatScope =
  | { readonly type: "supernode" }
  | { readonly type: "zone"; readonly zone: string }
  | { readonly type: "all" };

export interface PreheatRequest {
  readonly content: PreheatImage | PreheatFile;
  readonly scope: PreheatScope;
  /** The job fails after this long, including its time in the queue. The default is one hour. */
  readonly timeoutMs?: number;
}

/** A job succeeds if at least one node succeeds and none fails. */
export type PreheatState = "pending" | "running" | "succeeded" | "failed" | "cancelled";

export interface PreheatNodeStatus {
  /** The node's ID. */
  readonly node: string;
  readonly name: string;
  readonly zone: string;
  /** A node is skipped if it is temporary or too old, or if the image lacks its platform or a start. */
  readonly state: Exclude<PreheatState, "pending"> | "skipped";
  readonly bytesDone: number;
  readonly bytesTotal: number;
  /** Why the node failed or was skipped, or null. */
  readonly error: string | null;
}

/** It contains no credentials. */
export interface PreheatStatus {
  readonly id: number;
  /** The image's name, or the file's URL without its credentials and query. */
  readonly subject: string;
  readonly scope: PreheatScope;
  /** Present if the container runtimes pull the image. */
  readonly pull?: true;
  /** Present if nodes load only what a start reads. */
  readonly startup?: true;
  readonly state: PreheatState;
  /** Why the job failed, or null. */
  readonly error: string | null;
  readonly createdMs: number;
  readonly finishedMs: number | null;
  /** In the `supernode` scope, this lists the supernodes. */
  readonly nodes: readonly PreheatNodeStatus[];
}

export interface PreheatRejection {
  /** `busy` means that the queue is full, so the same request may succeed later. */
  readonly type: "invalid" | "busy";
  readonly message: string;
}

/** Jobs are held in memory. A restart forgets them, and their IDs are not used again. */
export interface Preheater {
  /** Queues a job and returns its ID. */
  start(request: PreheatRequest): Result<number, PreheatRejection>;
  /** Returns null if the job is unknown or has left the history. */
  status(id: number): PreheatStatus | null;
  /** Returns the known jobs, newest first. */
  list(): readonly PreheatStatus[];
  /** Returns false if the job is unknown or has finished. Content already loaded stays cached. */
  cancel(id: number): boolean;
}
