// The interface of a method that distributes one blob from its origin to every node. Each round
// prepares it in a new network, whose removal ends its processes.

import type { Host, Star } from "./star.ts";

export interface Way {
  readonly name: string;
  /** Returns what is missing and how to install it, or null. */
  missing(): string | null;
  /** Resolves when the origin has the blob and the nodes are ready. */
  prepare(scene: Scene): Promise<Ready>;
}

/** The network and the directory of one round. */
export interface Stage {
  readonly star: Star;
  /** An empty directory for this round. */
  readonly directory: string;
  /** Starts a server that must run until the round ends, and returns its process ID. */
  start(
    host: Host,
    name: string,
    command: readonly string[],
    settings?: Readonly<Record<string, string>>,
  ): number;
}

export interface Scene extends Stage {
  readonly blob: Blob;
  /** Other blobs, for warming up processes that are long-lived in production. */
  readonly warmUps: readonly Blob[];
}

export interface Blob {
  readonly file: string;
  readonly bytes: number;
  /** SHA-256 in hex. */
  readonly hash: string;
}

export interface Ready {
  /**
   * Fetches the blob on one node. Resolves with the file's path, or null if the bytes were
   * discarded.
   */
  fetch(node: Host, index: number): Promise<string | null>;
}
