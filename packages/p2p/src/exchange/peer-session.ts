// State about a remote node: `Peer` for each link, and `PeerSession` for each swarm on that link.
// The records that they hold are declared here too, so that this file depends on none of its users.

import type { Digest } from "@sampan/oci/model";
import { type PeerNumber, type PieceIndex, PieceSet, type SwarmNumber } from "../core/index.ts";
import type { Trust } from "../identity/identity.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { Link } from "../wire/link.ts";
import type { Channel } from "../wire/messages.ts";
import type { PieceOrigin } from "./exchange.ts";

export class Peer {
  readonly number: PeerNumber;
  readonly link: Link;
  readonly claims = new Map<Channel, Claim>();
  /** Total pieces of all blobs in `claims`. */
  claimedPieces = 0;
  /** Bytes that may still arrive for cancelled pieces. Below 0, the peer is flooding this node. */
  lateBytes = 0;
  /** The number of swarms that both nodes are in. */
  shared = 0;
  /** Monotonic time since which no swarm has been shared. */
  idleSinceMs: number;
  gone = false;
  /** The number of active uploads to this peer, and the queued ones. */
  readonly leaving = { flows: 0, waiting: [] as (() => Promise<void>)[] };

  constructor(number: PeerNumber, link: Link, nowMs: number) {
    this.number = number;
    this.link = link;
    this.idleSinceMs = nowMs;
  }
}

/** The announcement that a peer sent on entering a swarm. */
export interface Claim {
  readonly peer: Peer;
  /** The channel that the peer chose for its messages. */
  readonly channel: Channel;
  readonly digest: Digest;
  readonly bytes: number;
  /** The peer's bitfield. Complete peers share one instance, so never delete from it. */
  readonly have: PieceSet;
  right: Right;
  /** Null while this node is not in the swarm. */
  session: PeerSession | null;
}

/** The access that a peer's ticket grants. */
export interface Right extends Trust {
  /** Wall-clock expiry, or 0 if the peer has no valid ticket. */
  readonly endsMs: number;
}

/** One piece requested from a peer. */
export interface InboundTransfer {
  readonly session: PeerSession;
  readonly piece: PieceIndex;
  readonly bytes: number;
  received: number;
  /** Null until the first data arrives. */
  content: Uint8Array | null;
}

/** A fully received piece. `end` returns its buffer to the pool. */
export interface ArrivedPiece {
  readonly session: PeerSession;
  readonly piece: PieceIndex;
  readonly content: Uint8Array;
}

/** One piece that a peer has requested. */
export interface OutboundTransfer {
  readonly piece: PieceIndex;
  stopped: boolean;
}

/** The part of a swarm that transfers need. It gives no access to other peers. */
export interface TransferHost {
  readonly number: SwarmNumber;
  readonly held: Pick<HeldBlob, "digest" | "bytes" | "have" | "read">;
  /** Verifies and stores a piece, then frees its buffer. */
  receive(arrived: ArrivedPiece): void;
  /** Sends the piece's signed hash, unless the peer has it or there is none. */
  sendHash(session: PeerSession, piece: PieceIndex): void;
  count(to: PieceOrigin | "sent", bytes: number): void;
  /** Reports a piece that the store found corrupt. */
  lost(piece: PieceIndex): void;
  /** Defers the release of the blob until `work` settles. */
  use<Value>(work: Promise<Value>): Promise<Value>;
}

/** A swarm entered with one peer. `claim` is null until the peer responds. */
export class PeerSession {
  readonly peer: Peer;
  readonly swarm: TransferHost;
  claim: Claim | null = null;
  /** True if the peer has a valid ticket, as last reported to the mesh. */
  mayReceive = false;
  /** True if the peer has been sent this node's pieces and gets further announcements. */
  informed = false;
  readonly inbound = new Map<PieceIndex, InboundTransfer>();
  readonly outbound = new Map<PieceIndex, OutboundTransfer>();
  /** Pieces whose signed hash the peer already has. */
  readonly knowsHash: PieceSet;

  constructor(swarm: TransferHost, peer: Peer) {
    this.swarm = swarm;
    this.peer = peer;
    this.knowsHash = new PieceSet(swarm.held.have.length);
  }

  /** True if the peer may see announcements. A supernode's certificate always allows it. */
  get mayLearn(): boolean {
    return this.mayReceive || this.peer.link.role === "supernode";
  }
}
