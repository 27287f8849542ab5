// What a store and PD tell each other about the cluster's API version and kind of keys (ADR 0015).

import type { StoreId } from "./region/region.ts";
import type { ApiVersion, KeyMode } from "./region/region-key.ts";

export interface FactsReport {
  readonly storeId: StoreId;
  readonly apiVersion: ApiVersion;
  /** The kind of keys that the store has, or may write without asking. */
  readonly held: KeyMode | null;
  /** True if the store has rows that are not of the cluster's kind. */
  readonly hasStrays: boolean;
  /** The kind of a request that waits for the reply. */
  readonly wanted: KeyMode | null;
  readonly isWrite: boolean;
  /** The vote that `held` answers, or 0. In a vote, null means that the store is empty. */
  readonly vote: number;
}

export interface FactsReply {
  readonly apiVersion: ApiVersion | null;
  /** Null before the first write, and with any API version but V1. */
  readonly mode: KeyMode | null;
  /** False while `mode` rests on the reports of too few stores, as in a rolling upgrade. */
  readonly isRecorded: boolean;
  /** True while any store has stray rows. The stores then serve both kinds. */
  readonly isMixed: boolean;
  /** The ID of the open vote on whether the cluster is empty, or 0. */
  readonly vote: number;
}

export function parseKeyMode(text: unknown): KeyMode | null {
  return text === "raw" || text === "transactional" ? text : null;
}

export function parseApiVersion(text: unknown): ApiVersion | null {
  return text === "v1" || text === "v1ttl" || text === "v2" ? text : null;
}
