// Contract of the exchange, the IO layer around the mesh on both agents and supernodes. It turns
// messages into events for the mesh and performs its actions; transfer/ moves the bytes of pieces.
// Its owner, the agent or the supernode, decides on authorization and peer discovery.

import type { RateLimiter } from "@sampan/env/async";
import type { Digest } from "@sampan/oci/model";
import type { Mesh, PieceIndex, PieceRun, PieceSet } from "../core/index.ts";
import type { Signer, Trust, Verifier } from "../identity/identity.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { Dialer, Link } from "../wire/link.ts";
import type { StreamHandler } from "../wire/link-server.ts";
import type { Message, MessageOf, NodeId, PeerAddress } from "../wire/messages.ts";
import type { HashBatch } from "./signed-hashes.ts";

export interface Exchange {
  /** This node's ID. */
  readonly node?: NodeId;
  /**
   * Takes over an inbound or outbound link. Piece messages are handled here, tracker messages go to
   * `deps.word`, and all others to `deps.others`. Swarms are entered with supernodes
   * automatically (announcer.ts).
   *
   * A peer that enters a swarm that this node is not in gets no response, whatever its ticket: a
   * supernode unaware of existing copies may have trusted a registry without proof. The peer's
   * announcement takes effect once this node enters.
   *
   * If there are two links to one node, one is closed with the reason `linkedTwice`.
   */
  attach(link: Link): void;
  /** Takes over an inbound connection for a data stream, or closes it. */
  readonly attachStream?: StreamHandler;
  /** Joins the blob's swarm. Entering the same digest twice is a bug. */
  enter(blob: SwarmBlob): Membership;
  /** Returns true if a peer has entered the blob's swarm, even if this node has not. */
  isClaimed(digest: Digest): boolean;
  /** Returns the links of those peers. */
  claimants(digest: Digest): Link[];
  /** On a supernode: counts those of them that only seed and are not among its neighbours. */
  idleSeeders?(digest: Digest): number;
  /** The number of swarms that peers have entered, summed over the peers. */
  readonly announcements?: number;
  /** On an agent: returns true if the supernode on the link records the seeders of the blob. */
  isTracker?(link: Link, digest: Digest): boolean;
  /** The speed at which pieces arrive from all nodes together. Null if it is neither measured nor limited. */
  readonly downloadBytesPerMs?: number | null;
  /** Enforces `downloadRate`. The owner charges it for what other nodes send outside swarms. */
  readonly downloadLimit: RateLimiter;
  /** `LinkMeter.slowdown` of the same downloads. */
  readonly slowdown?: number;
  /** Returns the open links to agents. */
  agentLinks?(): Link[];
  /** Returns the current memberships, for debug pages and status. */
  memberships(): Iterable<Membership>;
  /** Runs timers until the signal aborts, then leaves all swarms and closes all links. */
  run(signal: AbortSignal): Promise<void>;
}

export interface ExchangeDeps {
  /** This node's ID. */
  readonly node: NodeId;
  /** The scheduler. It must not be shared with another exchange. */
  readonly mesh: Mesh;
  /** Dials neighbours. The owner dials and attaches supernodes. */
  readonly dialer: Dialer;
  readonly verifier: Verifier;
  /** Signs the hashes of pieces read from the source. Null on an agent. */
  readonly signer: Signer | null;
  /** Handles messages that concern no swarm, such as `find`, `manifest` and their responses. */
  readonly others: (link: Link, message: Message) => void;
  /** Handles a tracker message from a peer in a swarm that both nodes have entered. */
  readonly word: (membership: Membership, link: Link, word: TrackerMessage) => void;
  /** Called when a peer becomes one of a swarm's `neighbours`, and when it ceases to be one. */
  readonly onMember?: (membership: Membership, link: Link, isMember: boolean) => void;
  /**
   * Reads consecutive pieces from the source, after `allowSource`, and passes each to `fromSource`.
   * Pieces still missing when the promise settles are needed again. The signal aborts when the
   * membership ends. After IoError `superseded`, readers keep waiting for the swarm.
   */
  readonly readSource: (
    membership: Membership,
    pieces: PieceRun,
    signal: AbortSignal,
  ) => Promise<void>;
}

export interface ExchangeOptions {
  /** This node's zone, as in its hello. Nearer peers are preferred. */
  readonly zone: string;
  /** Bytes per second across all links, or null for no limit. */
  readonly uploadRate: number | null;
  readonly downloadRate: number | null;
}

/**
 * A message between an agent and its supernode about a swarm. The exchange adds the channel. It
 * sends `seek`, `ask-source` and `want` itself; the owner sends the others with `send`.
 */
export type TrackerMessage =
  | Omit<MessageOf<"seek">, "channel">
  | Omit<MessageOf<"peers">, "channel">
  | Omit<MessageOf<"ask-source">, "channel">
  | Omit<MessageOf<"grant-source">, "channel">
  | Omit<MessageOf<"swarm-waits">, "channel">
  | Omit<MessageOf<"ask-list">, "channel">
  | Omit<MessageOf<"list-pending">, "channel">
  | Omit<MessageOf<"piece-list">, "channel">
  | Omit<MessageOf<"want">, "channel">
  | Omit<MessageOf<"progress">, "channel">;

export interface SwarmBlob {
  readonly held: HeldBlob;
  /** Proves to peers that this node may receive the blob. Null if it only seeds. */
  readonly ticket: Uint8Array | null;
  /** On a supernode, which has no ticket: the `opening` of the tickets that it issues. */
  readonly opening?: number;
  /** True if the stored pieces may be shared: signed hashes or the digest verified them. */
  readonly shared: boolean;
  /** Downloads nothing until `wantOnly` or `wantAll`. */
  readonly isOnDemand?: boolean;
  /** Called when `isOnDemand` ends. */
  readonly onAllWanted?: () => void;
  /** The `signedHashes` of an earlier membership that had the same ticket. */
  readonly signedHashes?: readonly HashBatch[];
}

export type PieceOrigin = "peer" | "supernode" | "source";

export interface Membership {
  readonly held: HeldBlob;
  /** Returns the peers known to be in the swarm, with their bitfields. */
  neighbours(): Iterable<{ readonly link: Link; readonly have: PieceSet }>;
  /**
   * Offers members of the swarm as neighbours. The node dials as many as it needs. An unreachable
   * peer is backed off, however often it is listed.
   */
  addPeers(peers: readonly PeerAddress[]): void;
  /** The latest ticket, which may have expired. */
  readonly ticket: Uint8Array | null;
  readonly trust: Trust;
  /**
   * True for a download that began on demand and has an unproven ticket. Its signed hashes may never
   * have been checked, so it shares only within that ticket's opening, and drops them in another one.
   */
  readonly isProvisional: boolean;
  /** The array grows, or is replaced if the hashes are dropped. */
  readonly signedHashes: readonly HashBatch[];
  /** True if peers have sent pieces, but no signed hash to check any of them. */
  readonly lacksHashes?: boolean;
  /** Sets a new ticket and sends it to the neighbours. */
  renew(ticket: Uint8Array): void;
  /** Returns true if this node's own ticket grants the stored pieces. */
  isGrantedBy(ticket: Uint8Array): boolean;
  hint(rarest: readonly PieceIndex[]): void;
  /** Sends a tracker message. Does nothing if the peer is not in the swarm. */
  send(link: Link, message: TrackerMessage): void;
  /** Asks the supernodes for the list of piece hashes. Returns false if there is none. */
  askList(): boolean;
  /** Allows reading this many pieces from the source. Infinity allows all that are needed. */
  allowSource(pieces: number): void;
  /**
   * Downloads these pieces and no others that were not asked for. It acts as `wantFirst` after
   * `wantAll`.
   */
  wantOnly(pieces: PieceRun): void;
  /** Downloads these pieces first. A supernode reads them from the source out of order. */
  wantFirst(pieces: PieceRun): void;
  /** Downloads the whole blob, whatever is asked for later. */
  wantAll(): void;
  /** True while only the pieces that were asked for are downloaded. */
  readonly isOnDemand: boolean;
  /** The number of pieces that were asked for and are not stored. */
  readonly pendingPieces: number;
  /** Returns true if the piece is stored, but neither a signed hash nor the digest has confirmed it. */
  isWithheld(piece: PieceIndex): boolean;
  /** Resolves when signed hashes have confirmed those of the pieces that are stored. See `wait`. */
  confirm(pieces: PieceRun, signal: AbortSignal): Promise<void>;
  /**
   * Prioritizes the piece and those after it, and resolves when it is stored. Rejects with the
   * signal's reason, the piece store's error, or one of these IoErrors:
   * - `left`: the membership ended.
   * - `digest-mismatch`: the pieces do not match the digest.
   * - `stalled`: the source read failed and no neighbour has the piece.
   *
   * With `isAhead`, no client needs the piece yet, so it gets no priority.
   */
  wait(
    piece: PieceIndex,
    signal: AbortSignal,
    options?: { readonly isAhead: boolean },
  ): Promise<void>;
  /**
   * Stores a piece or a run from the source. A supernode signs its hashes on request.
   * An agent shares the piece only
   * after a signed hash or the whole digest confirms it. Throws IoError `corrupt` if a signed hash
   * differs, or the piece store's error. The caller may reuse `content` once this settles.
   * A copy from another swarm is not counted as traffic again. A caller that has hashed `content`
   * passes the result as `hashes`.
   */
  fromSource(
    first: PieceIndex,
    content: Uint8Array,
    isCopy?: boolean,
    hashes?: Uint8Array,
  ): Promise<void>;
  /** Bytes received, by origin, and bytes sent. */
  readonly traffic: Readonly<Record<PieceOrigin | "sent", number>>;
  /** Adds bytes that have moved outside the exchange. */
  count?(to: PieceOrigin | "sent", bytes: number): void;
  /** Resolves to true once the digest is verified, or to false on a mismatch or on leaving. */
  readonly complete: Promise<boolean>;
  /** Aborts when the membership ends, which may be long after `complete`. */
  readonly ended?: AbortSignal;
  /** On a supernode: revokes the signed hashes, deletes the blob and leaves the swarm, for this reason. */
  revoke(reason?: Error): void;
  /** Leaves the swarm and releases `held`. Idempotent. */
  leave(): void;
}
