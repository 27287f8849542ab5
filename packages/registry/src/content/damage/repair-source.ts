// A place that may have another copy of damaged content. A feature lists its own in `repairSources`.

import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { BlobLocation } from "../../base/index.ts";

export interface WantedContent {
  readonly kind: "blob" | "manifest";
  readonly digest: Digest;
  /** Null for a manifest, whose record has no size. */
  readonly bytes: number | null;
  /** Where the damaged copy is. Null for a manifest that is in the metadata store. */
  readonly location: BlobLocation | null;
  /** Repositories that use the content. The list is cut short if there are very many. */
  readonly repositories: readonly RepositoryName[];
}

export interface RepairCandidate {
  /** Names the place in the log, such as `registry "eu-site"`. It must contain no secret. */
  readonly origin: string;
  /** Returns null if the content is not there. The caller verifies the bytes and handles errors. */
  open(): Promise<AsyncIterable<Uint8Array> | Iterable<Uint8Array> | null>;
}

export interface RepairSource {
  /** The label of the metric. */
  readonly name: "backup" | "upstream" | "replication" | "derived";
  /**
   * Yields the places to try. The caller has finished with each before it asks for the next or
   * stops, so a generator can release connections in `finally`. It aborts the signal at the end.
   */
  candidates(wanted: WantedContent, signal: AbortSignal): AsyncIterable<RepairCandidate>;
}
