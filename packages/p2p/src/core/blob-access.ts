// Decides whose clients may read a blob from an agent's cache. Anyone can run a registry that authorizes
// everything, and its clients must not get content from other registries (ADR 0011).

import type { BlobState, TicketKind } from "./blob-state.ts";

/** A registry has authorized a client, and so claims to have the blob. */
export interface Claim {
  /** In lower case. */
  readonly registry: string;
  readonly ticket: TicketKind;
  readonly hasStoredPieces: boolean;
  /** The outcome, once the caller has compared random parts from the registry with the stored ones. */
  readonly comparison?: "same" | "different";
}

/** Decides on proof of possession. After "compare", the caller asks again with the state of that time. */
export function admission(
  { phase, registries }: BlobState,
  claim: Claim,
): "accept" | "compare" | "refuse" {
  const { accepted, hasFailedProof } = registries;
  // A proven ticket shows that the supernode has made the comparison.
  if (claim.ticket === "proven" || accepted.has(claim.registry)) return "accept";
  if (phase.type !== "complete") {
    // Until the digest is verified, the blob has one source.
    if (accepted.size > 0) return "refuse";
    if (!claim.hasStoredPieces) return "accept";
  }
  if (claim.comparison !== undefined) return claim.comparison === "same" ? "accept" : "refuse";
  // A registry that has part of the blob could otherwise try until it is lucky.
  return hasFailedProof ? "refuse" : "compare";
}

export interface Read {
  /** In lower case. */
  readonly registry: string;
  /** The client of a closed range cannot check the digest. */
  readonly isClosedRange: boolean;
  /** True if the ticket with which this node is in the swarm is a proven one. */
  readonly hasProvenTicket: boolean;
}

export type Verdict =
  | { readonly type: "yes" }
  /** Each piece must match `hashes`, unless that is null, and if `needsSignature` also its signed hash. */
  | {
      readonly type: "verify-first";
      readonly hashes: Uint8Array | null;
      readonly needsSignature: boolean;
    }
  /** Neither a list nor the digest can verify the pieces yet. */
  | { readonly type: "wait" }
  | { readonly type: "no" };

/** Decides whether a client gets stored bytes. The verdict can change, so it applies to one chunk. */
export function mayServe(blob: BlobState, read: Read): Verdict {
  const { accepted, isMixed } = blob.registries;
  if (!accepted.has(read.registry)) return { type: "no" };
  if (blob.phase.type === "complete" || !read.isClosedRange) return { type: "yes" };
  const hashes = hashesFor(blob, read.registry);
  if (hashes === null) return { type: "wait" };
  // A piece of a mixed blob may be from another registry, and a list is no proof of possession.
  if (hashes.length > 0) return { type: "verify-first", hashes, needsSignature: isMixed };
  // No hashes means: use the supernode's signed ones. Trust those only once it has verified the whole layer.
  return read.hasProvenTicket
    ? { type: "verify-first", hashes: null, needsSignature: true }
    : { type: "wait" };
}

/** Returns null unless the list applies to this registry's clients. */
export function hashesFor({ list }: BlobState, registry: string): Uint8Array | null {
  return list?.registry === "" || list?.registry === registry ? list.hashes : null;
}
