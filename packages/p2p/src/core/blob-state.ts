// The state of one blob on an agent. Only `step` changes it, and agent/downloads/download.ts performs the
// actions. No bytes pass through here. blob-access.ts decides who may read the blob.
//
//   ranges ──all-wanted──► downloading ──segments-offered──► segments
//                               ▲─────────────ticket────────────┘
//
// `verified` leads from each of these to `complete`, and `damaged` leads back.

import { assert } from "@sampan/env/errors";
import type { Ms } from "./mesh.ts";

export type Phase =
  /** Only the requested pieces are downloaded, and only they have space in the cache. */
  | { readonly type: "ranges" }
  | { readonly type: "downloading"; readonly purpose: Purpose }
  /** The supernode has no room for the blob. If the copy of its segments ends early, the registry is read. */
  | { readonly type: "segments"; readonly purpose: Purpose; readonly isCopying: boolean }
  /** All bytes are stored, and the digest is verified. */
  | { readonly type: "complete" };

/** A blob is downloaded whole for a client, so that its digest verifies ranges, or after corruption. */
type Purpose = "pull" | "verify" | "repair";

/** Registries are named in lower case. */
export interface Registries {
  /** The registries that count as having this exact blob. Only their clients may read it. */
  readonly accepted: ReadonlySet<string>;
  /** The accepted registries that had a proven ticket. */
  readonly proven: ReadonlySet<string>;
  /** False if every piece was read for one and the same registry. */
  readonly isMixed: boolean;
  /** True once a registry has returned bytes that differ from the stored ones. */
  readonly hasFailedProof: boolean;
}

/** The hashes that verify the ranges of a layer. See the `piece-list` message. */
export interface PieceList {
  /** If this is empty, the supernode's signed hashes apply. */
  readonly hashes: Uint8Array;
  /** The registry that served the list, or "" if the digest has confirmed it. */
  readonly registry: string;
}

export interface BlobState {
  readonly phase: Phase;
  readonly registries: Registries;
  readonly list: PieceList | null;
  /** Since when the list has been waiting for a read of the whole layer, or null. */
  readonly listDelayedAtMs: Ms | null;
  /** The registries that supplied pieces, and may be blamed for a digest mismatch. */
  readonly readFrom: ReadonlySet<string>;
  readonly readers: number;
  readonly idleSinceMs: Ms;
  /** `renewAtMs` is 0 if a new ticket is due at once. */
  readonly ticket: {
    readonly last: Uint8Array | null;
    readonly askedAtMs: Ms;
    readonly renewAtMs: Ms;
  };
  /** True while the registry supplies ranges because their reader has no ticket. */
  readonly isAlone: boolean;
}

export type BlobEvent =
  | { readonly type: "opened" }
  | { readonly type: "closed"; readonly nowMs: Ms }
  /** `admission` has accepted the registry. */
  | { readonly type: "admitted"; readonly registry: string; readonly ticket: TicketKind }
  | { readonly type: "proof-failed" }
  | { readonly type: "source-read"; readonly registry: string }
  | { readonly type: "list"; readonly list: PieceList }
  /** A supernode will have the list only after a read of the whole layer. */
  | { readonly type: "list-delayed"; readonly nowMs: Ms }
  | { readonly type: "ticket-asked"; readonly nowMs: Ms; readonly retryMs: Ms }
  | {
      readonly type: "ticket";
      readonly ticket: Uint8Array;
      readonly renewAtMs: Ms;
      readonly hasSupernode: boolean;
    }
  | { readonly type: "ticket-needed" }
  | { readonly type: "range-without-ticket" }
  | { readonly type: "supernode-lost" }
  | { readonly type: "supernode-returned" }
  | { readonly type: "all-wanted" }
  /** Nothing but the digest can verify a range. */
  | { readonly type: "digest-needed"; readonly nowMs: Ms }
  | { readonly type: "segments-offered" }
  | { readonly type: "segments-ended"; readonly hasFailed: boolean }
  | { readonly type: "verified" }
  /** The cache has dropped a corrupt piece of a complete blob. */
  | { readonly type: "damaged"; readonly isOnDemand: boolean };

/** A proven ticket grants the pieces that are already stored. */
export type TicketKind = "none" | "unproven" | "proven";

export type BlobAction =
  /** Lets the registry supply every missing piece. */
  | "allow-source"
  /** Lets the registry supply only what a supernode grants. */
  | "limit-source"
  | "want-all"
  | "show-ticket"
  | "copy-segments"
  | "stop-segments"
  | "save-notes"
  | "wake-readers";

export interface Step {
  readonly blob: BlobState;
  readonly actions: readonly BlobAction[];
}

/** What the cache records about a blob's stored pieces. */
export interface StoredState {
  readonly registries?: readonly string[];
  readonly isMixed?: boolean;
  readonly list?: PieceList | null;
}

const pulling = { type: "downloading", purpose: "pull" } as const;

export function initialState(isOnDemand: boolean, stored: StoredState, nowMs: Ms): BlobState {
  const accepted = new Set(stored.registries);
  const isMixed = stored.isMixed === true || accepted.size > 1;
  return {
    phase: isOnDemand ? { type: "ranges" } : pulling,
    registries: { accepted, proven: new Set(), isMixed, hasFailedProof: false },
    list: stored.list ?? null,
    listDelayedAtMs: null,
    readFrom: new Set(),
    readers: 0,
    idleSinceMs: nowMs,
    ticket: { last: null, askedAtMs: 0, renewAtMs: 0 },
    isAlone: false,
  };
}

export function step(blob: BlobState, event: BlobEvent): Step {
  const next = transition(blob, event);
  assertInvariants(blob, next);
  return next;
}

export function isCopyingSegments({ phase }: BlobState): boolean {
  return phase.type === "segments" && phase.isCopying;
}

function transition(blob: BlobState, event: BlobEvent): Step {
  const { phase, registries, ticket } = blob;
  const to = (changes: Partial<BlobState>, ...actions: BlobAction[]): Step => ({
    blob: { ...blob, ...changes },
    actions,
  });
  const unchanged: Step = { blob, actions: [] };
  switch (event.type) {
    case "opened":
      return to({ readers: blob.readers + 1 });
    case "closed":
      return to({ readers: blob.readers - 1, idleSinceMs: event.nowMs }, "save-notes");
    case "admitted":
      return to({ registries: admit(blob, event.registry, event.ticket) }, "save-notes");
    case "proof-failed":
      return to({ registries: { ...registries, hasFailedProof: true } });
    case "source-read":
      return to({ readFrom: new Set(blob.readFrom).add(event.registry) });
    case "list":
      if (isSameList(blob.list, event.list)) return unchanged;
      return to({ list: event.list, listDelayedAtMs: null }, "wake-readers");
    case "list-delayed":
      if (phase.type === "complete" || blob.listDelayedAtMs !== null) return unchanged;
      return to({ listDelayedAtMs: event.nowMs }, "wake-readers");
    case "ticket-asked":
      return to({
        ticket: { ...ticket, askedAtMs: event.nowMs, renewAtMs: event.nowMs + event.retryMs },
      });
    case "ticket":
      return takeTicket(blob, event);
    case "ticket-needed":
      return to({ ticket: { ...ticket, renewAtMs: 0 } });
    case "range-without-ticket":
      // The last ticket may have expired, and a supernode that has just returned would not serve this node.
      return phase.type === "ranges" ? to({ isAlone: true }, "allow-source") : unchanged;
    case "supernode-lost":
      return phase.type === "complete" ? unchanged : to({}, "allow-source");
    case "supernode-returned":
      if (phase.type === "complete") return unchanged;
      return to({ isAlone: false, ticket: { ...ticket, renewAtMs: 0 } }, "limit-source");
    case "all-wanted":
      if (phase.type !== "ranges") return unchanged;
      return to({ phase: pulling }, "want-all");
    case "digest-needed": {
      if (phase.type === "complete") return unchanged;
      const whole = phase.type === "ranges" ? pulling : phase;
      const purpose = whole.purpose === "repair" ? "repair" : "verify";
      const listDelayedAtMs = blob.listDelayedAtMs ?? event.nowMs;
      return to({ phase: { ...whole, purpose }, listDelayedAtMs }, "want-all");
    }
    case "segments-offered":
      if (phase.type === "ranges" || phase.type === "complete" || isCopyingSegments(blob))
        return unchanged;
      // A copy runs to the end of the blob, so it is neither repeated nor used for a few corrupt pieces.
      if (phase.type === "segments" || phase.purpose === "repair") return to({}, "allow-source");
      return to({ phase: { ...phase, type: "segments", isCopying: true } }, "copy-segments");
    case "segments-ended": {
      if (phase.type !== "segments" || !phase.isCopying) return unchanged;
      const ended = { phase: { ...phase, isCopying: false } };
      return event.hasFailed
        ? to(ended, "stop-segments", "allow-source")
        : to(ended, "stop-segments");
    }
    case "verified":
      return to(
        { phase: { type: "complete" }, listDelayedAtMs: null },
        "stop-segments",
        "wake-readers",
      );
    case "damaged":
      if (phase.type !== "complete") return unchanged;
      return to({
        phase: event.isOnDemand ? { type: "ranges" } : { type: "downloading", purpose: "repair" },
      });
  }
}

function admit({ phase, registries }: BlobState, registry: string, ticket: TicketKind): Registries {
  const { accepted } = registries;
  const proven = ticket === "proven" ? new Set(registries.proven).add(registry) : registries.proven;
  // With a ticket, peers will supply the rest, so registries that were accepted without proof lose access.
  const kept = ticket !== "none" && phase.type !== "complete" ? proven : accepted;
  const isMixed = registries.isMixed || (accepted.size > 0 && !accepted.has(registry));
  return { ...registries, accepted: new Set(kept).add(registry), proven, isMixed };
}

function takeTicket(blob: BlobState, event: Extract<BlobEvent, { type: "ticket" }>): Step {
  let { phase, ticket } = blob;
  const actions: BlobAction[] = [];
  if (phase.type === "segments") {
    // The swarm of the whole blob takes over.
    phase = { type: "downloading", purpose: phase.purpose };
    actions.push("stop-segments");
  }
  // Many ranges are read with one ticket, and every neighbour would check it each time.
  if (event.ticket !== ticket.last || ticket.renewAtMs === 0) {
    ticket = { ...ticket, last: event.ticket, renewAtMs: event.renewAtMs };
    if (phase.type !== "complete") actions.push("show-ticket");
  }
  actions.push("save-notes");
  if (blob.isAlone && event.hasSupernode) actions.push("limit-source");
  return {
    blob: { ...blob, phase, ticket, isAlone: blob.isAlone && !event.hasSupernode },
    actions,
  };
}

function isSameList(known: PieceList | null, { hashes, registry }: PieceList): boolean {
  if (known?.registry !== registry || known.hashes.length !== hashes.length) return false;
  return known.hashes.every((byte, index) => byte === hashes[index]);
}

function assertInvariants(before: BlobState, { blob, actions }: Step): void {
  const { accepted, isMixed, proven } = blob.registries;
  assert(blob.readers >= 0, "a blob is closed once for each reader");
  for (const registry of proven) assert(accepted.has(registry), "a proven registry stays accepted");
  assert(isMixed || accepted.size <= 1, "a blob with several registries is mixed");
  assert(isMixed || !before.registries.isMixed, "a mixed blob stays mixed");
  if (accepted !== before.registries.accepted)
    assert(actions.includes("save-notes"), "a change of registries is saved");
  if (blob.phase.type === "complete")
    assert(!actions.includes("allow-source"), "a complete blob reads nothing from the registry");
  const [wasCopying, isCopying] = [isCopyingSegments(before), isCopyingSegments(blob)];
  assert(
    actions.includes("copy-segments") === (isCopying && !wasCopying),
    "one copy of segments runs at a time",
  );
  if (wasCopying && !isCopying)
    assert(actions.includes("stop-segments"), "a copy of segments ends with its phase");
}
