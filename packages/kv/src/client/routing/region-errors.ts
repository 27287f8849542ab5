// Maps a region error (errorpb) to the client's reaction: which cached data to reload, or how long
// to back off.

import { unfinishedRestoreMessage } from "../../core/index.ts";
import type { RegionError } from "../../proto/errorpb.ts";
import type * as metapb from "../../proto/metapb.ts";
import type { RetryReason } from "./backoffer.ts";

export type Remedy =
  /** Another peer is the leader. Retry there immediately. */
  | { readonly type: "ask-leader"; readonly leader: metapb.Peer }
  /** The cached region is stale. `current` has its replacements, if the store returned any. */
  | { readonly type: "reload"; readonly current: readonly metapb.Region[] }
  /** A different store is at this address. */
  | { readonly type: "find-store" }
  | { readonly type: "wait"; readonly retryReason: RetryReason; readonly forMs: number | null }
  /** Like `wait`, but the command may have been applied, or may be later. */
  | { readonly type: "wait-open" }
  | { readonly type: "refused"; readonly code: string }
  /** The command may have been applied, and the store cannot determine the outcome. */
  | { readonly type: "undetermined" };

const changed = { type: "wait", retryReason: "the region changed", forMs: null } as const;

export function remedyOf(error: RegionError): Remedy {
  if (error.epochNotMatch !== null) {
    return { type: "reload", current: error.epochNotMatch.currentRegions };
  }
  if (error.notLeader !== null) {
    const { leader } = error.notLeader;
    if (leader !== null && leader.id !== 0n) return { type: "ask-leader", leader };
    return { type: "wait", retryReason: "the region has no leader", forMs: null };
  }
  if (error.storeNotMatch !== null) return { type: "find-store" };
  if (error.serverIsBusy !== null) {
    const { backoffMs } = error.serverIsBusy;
    const forMs = backoffMs === 0n ? null : Number(backoffMs);
    return { type: "wait", retryReason: "the store is busy", forMs };
  }
  if (error.staleCommand !== null) return { type: "wait-open" };
  if (error.undeterminedResult !== null) return { type: "undetermined" };
  if (error.raftEntryTooLarge !== null) {
    // Sampan's stores also refuse raw scans with this error, for reasons other than their size.
    const isOfSize = error.raftEntryTooLarge.entrySize > 0n || /^$|too large/.test(error.message);
    return { type: "refused", code: isOfSize ? "too-large" : "refused" };
  }
  if (error.diskFull !== null) return { type: "refused", code: "disk-full" };
  if (error.flashbackInProgress !== null || error.flashbackNotPrepared !== null) {
    return { type: "refused", code: "flashback" };
  }
  // Unlike TiKV's recovery, an interrupted restore does not end by itself.
  if (error.message.startsWith(unfinishedRestoreMessage)) {
    return { type: "refused", code: "unavailable" };
  }
  // A split of the wrong kind of keys has no other field for its refusal.
  if (/^this cluster (keeps|runs) |^the request has API version /.test(error.message)) {
    return { type: "refused", code: "refused" };
  }
  const isWaiting =
    error.maxTimestampNotSynced ??
    error.readIndexNotReady ??
    error.proposalInMergingMode ??
    error.recoveryInProgress ??
    error.dataIsNotReady;
  if (isWaiting !== null) return changed;
  // The peer is missing, uninitialized or a witness, or the error is an unknown one with only text.
  return { type: "reload", current: [] };
}
