// The messages between nodes. codec.ts encodes them as frames, and a link carries them over one
// mutual TLS 1.3 connection.
//
//   frame    length u32 (of the rest) · type u8 · fields in codec order
//
// Numbers are big-endian. Lists, text and byte strings are length-prefixed, with limits in the
// codec's table. A malformed frame closes the connection.

import type { Digest } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import type { BlockMessage } from "./block-messages.ts";
import type { ConditionMessage } from "./condition-messages.ts";
import type { DeltaMessage } from "./delta-messages.ts";
import type { DivisionMessage } from "./division-messages.ts";
import type { NodeId } from "./fields.ts";
import type { FileMessage } from "./file-messages.ts";
import type { RequestNumber } from "./forms.ts";
import type { HolderMessage } from "./holder-messages.ts";
import type { ImageMessage } from "./image-messages.ts";
import type { KeyMessage } from "./key-messages.ts";
import type { LoginMessage } from "./login-messages.ts";
import type { PreheatMessage } from "./preheat-messages.ts";
import type { ReferrersMessage } from "./referrers-messages.ts";
import type { RollOutMessage } from "./roll-out-messages.ts";
import type { RunningMessage } from "./running-messages.ts";
import type { StandbyMessage } from "./standby-messages.ts";
import type { StartMessage } from "./start-messages.ts";
import type { StreamMessage } from "./stream-messages.ts";

export { imageLayersMax } from "./image-messages.ts";
export type { NodeId, RequestNumber };

/** The framing's version, sent in the hello. A node closes the link if the peer's differs. */
export const wireVersion = 1;

/** Limit on every frame but `data`. */
export const frameBytesMax = 1024 * 1024;

/** The content of a `data` frame under a rate limit, which small frames keep smooth. */
export const dataBytesMax = 64 * 1024;
/** Maximum content of a `data` frame. */
export const largeDataBytesMax = 1024 * 1024;

/** Blobs up to this size are sent inline in the supernode's response. */
export const inlineBytesMax = 256 * 1024;

/** How long supernodes and agents wait for a slow source. containerd ends a silent pull after 5 minutes. */
export const sourceWaitMs = 240_000;

/** Identifies a swarm on one connection. Each side chooses its own in `enter`. */
export type Channel = number;

/** A client's request for a blob. */
export interface BlobRequest {
  /** Host and port as in an image reference: `registry.example:5000`, `docker.io`. */
  readonly registry: string;
  readonly repository: string;
  readonly digest: Digest;
  /** The client's Authorization header, or empty. Never logged. */
  readonly credential: string;
  /** On an agent: the client needs only a part. This and the next select the type of the request. */
  readonly isPart?: boolean;
  /** On an agent: the client needs only the size. */
  readonly isHead?: boolean;
}

type BlobFields = Omit<BlobRequest, "isPart" | "isHead">;

export interface UpstreamFields {
  readonly registry: string;
  readonly host: string;
}

/** An `upstreams` message has at most this many entries. */
export const upstreamsMax = 1_000;

interface ManifestFields extends Omit<BlobFields, "digest"> {
  readonly request: RequestNumber;
  /** A tag or a digest. */
  readonly reference: string;
  readonly head: boolean;
  readonly accept: string;
}

export interface PeerAddress {
  readonly node: NodeId;
  /** The `host:port` at which the node accepts peers. */
  readonly address: string;
  readonly zone: string;
}

export type Message =
  | BlockMessage
  | ConditionMessage
  | KeyMessage
  | FileMessage
  | ImageMessage
  | LoginMessage
  | ReferrersMessage
  | DeltaMessage
  | DivisionMessage
  | HolderMessage
  | StandbyMessage
  | PreheatMessage
  | RollOutMessage
  | RunningMessage
  | StartMessage
  | StreamMessage
  /** The first message from each side. */
  | {
      readonly type: "hello";
      readonly version: number;
      /** The host name, for display. */
      readonly name: string;
      /**
       * The address at which the node accepts peers, or empty. If it has no host, as in `:4005`,
       * the receiver fills in the connection's remote address.
       */
      readonly address: string;
      /** The location from widest to narrowest, as `zone/rack`. May be empty. */
      readonly zone: string;
    }
  /** The last frame, with the reason for closing. */
  | { readonly type: "bye"; readonly reason: string }
  | { readonly type: "ping"; readonly number: number }
  | { readonly type: "pong"; readonly number: number }
  /** The sender's protocol version and options (features.ts). Precedes the hello. */
  | { readonly type: "features"; readonly names: readonly string[] }
  /** The sender's wall clock. */
  | { readonly type: "clock"; readonly nowMs: number }
  /** The sender's new certificate as PEM, which keeps the link open after the old one expires. */
  | { readonly type: "certificate"; readonly certificate: string }

  // A node without a certificate may send these two requests to a supernode.
  | {
      readonly type: "join";
      readonly token: string;
      /** SPKI DER. */
      readonly publicKey: Uint8Array;
      /** A signature that proves ownership of the private key. */
      readonly proof: Uint8Array;
    }
  /** Like `join`, with the node's last certificate for a token. It may have expired. */
  | { readonly type: "rejoin"; readonly certificate: string; readonly proof: Uint8Array }
  | {
      readonly type: "joined";
      /** The node's and the CA's certificates, as PEM. */
      readonly certificate: string;
      readonly authority: string;
      /** The Ed25519 public key that verifies tickets and piece hashes, as PEM. */
      readonly signingKey: string;
    }

  /**
   * The addresses of the other supernodes. A supernode sends it to each supernode that it contacts,
   * and to agents when they connect and when the list changes.
   */
  | { readonly type: "supernodes"; readonly addresses: readonly string[] }
  /** The registries that a supernode reads from other hosts. */
  | { readonly type: "upstreams"; readonly upstreams: readonly UpstreamFields[] }

  // Requests from an agent to a supernode, and their responses.
  /** Precedes a request, with its W3C trace context. */
  | { readonly type: "trace"; readonly request: RequestNumber; readonly traceparent: string }
  | ({
      readonly type: "find";
      readonly request: RequestNumber;
      /** The size according to a manifest. It is only a hint. Requires the feature `expected-size`. */
      readonly expectedBytes?: number | undefined;
    } & BlobFields)
  /** Like `find`, but nothing is read until a `want`. */
  | ({ readonly type: "find-part"; readonly request: RequestNumber } & BlobFields)
  /** Like `find`, but the response has neither ticket nor content. */
  | ({ readonly type: "find-size"; readonly request: RequestNumber } & BlobFields)
  | {
      readonly type: "found";
      readonly request: RequestNumber;
      readonly bytes: number;
      /** Empty if `content` holds the blob, or if there are only segments. */
      readonly ticket: Uint8Array;
      /** The whole blob if it has at most `inlineBytesMax` bytes, or else empty. */
      readonly content: Uint8Array;
    }
  | ({ readonly type: "manifest" } & ManifestFields)
  /** Like `manifest`, but the supernode reports no pull. */
  | ({ readonly type: "preheat-manifest" } & ManifestFields)
  | {
      readonly type: "manifest-found";
      readonly request: RequestNumber;
      readonly mediaType: string;
      readonly digest: Digest;
      readonly bytes: number;
      /** Empty for a HEAD request. */
      readonly content: Uint8Array;
      /** Lets the agent report on its pull. */
      readonly receipt: Uint8Array;
      /** True if it comes from the supernode's records. Requires the feature `moved-tags`. */
      readonly isRecalled?: boolean | undefined;
    }
  /** A keepalive, sent every second while the supernode works on a request. */
  | { readonly type: "waits"; readonly request: RequestNumber }
  /** Replaces `waits` while the source is the cause. */
  | { readonly type: "request-waits"; readonly request: RequestNumber }
  /** The source's error, to be passed to the client, or the supernode's own (502, 503, 504). */
  | {
      readonly type: "refused";
      readonly request: RequestNumber;
      readonly status: number;
      /** The source's WWW-Authenticate header, or empty. */
      readonly challenge: string;
      readonly message: string;
      /** A `RefusalCause`. */
      readonly cause: string;
    }
  /** Replaces `refused` if the source announces a wait. */
  | {
      readonly type: "delayed";
      readonly request: RequestNumber;
      readonly status: number;
      readonly retryAfterMs: number;
      readonly message: string;
    }

  // Messages between any two members of a swarm.
  | {
      readonly type: "enter";
      readonly channel: Channel;
      readonly digest: Digest;
      readonly bytes: number;
      /** Proves that the sender may receive the blob. Empty if it only seeds. */
      readonly ticket: Uint8Array;
      /** The bitfield of the pieces that the sender can share (`PieceSet.toBytes`). */
      readonly have: Uint8Array;
    }
  | { readonly type: "ticket"; readonly channel: Channel; readonly ticket: Uint8Array }
  | { readonly type: "leave"; readonly channel: Channel }
  | { readonly type: "have"; readonly channel: Channel; readonly pieces: readonly PieceIndex[] }
  /** `piece` is -1 if the receiver may choose any piece. */
  | { readonly type: "offer"; readonly channel: Channel; readonly piece: number }
  | { readonly type: "take"; readonly channel: Channel; readonly piece: PieceIndex }
  | { readonly type: "pass"; readonly channel: Channel }
  | {
      readonly type: "data";
      readonly channel: Channel;
      readonly piece: PieceIndex;
      /** The offset within the piece. Parts are sent in order and without gaps. */
      readonly offset: number;
      /**
       * At least one byte. They are delivered as they arrive, so one sent message may be
       * received as several. This is a view of the receive buffer, valid only during the handler
       * call. The byte strings of all other messages are copies.
       */
      readonly content: Uint8Array;
    }
  /** Like `offer`, for up to `count` consecutive pieces. */
  | {
      readonly type: "offer-run";
      readonly channel: Channel;
      readonly piece: number;
      readonly count: number;
    }
  /** Like `request`, for `count` pieces from `piece`. Each arrives on its own. */
  | {
      readonly type: "request-run";
      readonly channel: Channel;
      readonly piece: PieceIndex;
      readonly count: number;
      readonly codec: string;
    }
  /** Like `take`, with the form of delivery. */
  | {
      readonly type: "request";
      readonly channel: Channel;
      readonly piece: PieceIndex;
      /** The compression that the sender may use, or empty. */
      readonly codec: string;
    }
  /** Precedes the `data` frames of a piece, on the same link. They carry `bytes` bytes in all. */
  | {
      readonly type: "piece";
      readonly channel: Channel;
      readonly piece: PieceIndex;
      /** The compression of the whole piece, or empty. */
      readonly codec: string;
      readonly bytes: number;
      /** True if its signed hash has been sent. */
      readonly isSigned: boolean;
    }
  | { readonly type: "got"; readonly channel: Channel; readonly piece: PieceIndex }
  | { readonly type: "cancel"; readonly channel: Channel; readonly piece: PieceIndex }
  | { readonly type: "abort"; readonly channel: Channel; readonly piece: PieceIndex }
  /**
   * The signed hashes of the pieces from `first` on, 32 bytes each. Sent on each connection before
   * the first `data` of any of these pieces. Any node may forward it.
   */
  | {
      readonly type: "hashes";
      readonly channel: Channel;
      readonly first: PieceIndex;
      readonly hashes: Uint8Array;
      readonly signature: Uint8Array;
    }
  /**
   * Requests the hashes of `count` pieces from `first` on. The supernode responds with `hashes`
   * immediately for those it has, and for the others once it has read the pieces.
   */
  | {
      readonly type: "ask-hashes";
      readonly channel: Channel;
      readonly first: PieceIndex;
      readonly count: number;
    }
  /**
   * The sender's readers need `count` pieces from `first` on. With `only`, it takes no pieces but
   * those that it has asked for.
   */
  | {
      readonly type: "want";
      readonly channel: Channel;
      readonly first: PieceIndex;
      readonly count: number;
      readonly only: boolean;
    }
  /**
   * A supernode revokes its signed hashes, because the registry's content did not match the digest.
   * Receivers delete the blob unless they have verified its digest.
   */
  | { readonly type: "void"; readonly channel: Channel }
  /** An agent has every piece, and requests `signed-digest` from a supernode. */
  | { readonly type: "ask-digest"; readonly channel: Channel }
  /** The signature of a `VerifiedBlob`. It is empty if the supernode cannot verify the digest. */
  | { readonly type: "signed-digest"; readonly channel: Channel; readonly signature: Uint8Array }

  // Tracker messages between an agent and a supernode, about a swarm that both have entered.
  | { readonly type: "seek"; readonly channel: Channel }
  /** An idle agent asks a supernode for other agents. */
  | { readonly type: "ask-neighbours" }
  | { readonly type: "neighbours"; readonly peers: readonly PeerAddress[] }
  | {
      readonly type: "peers";
      readonly channel: Channel;
      readonly peers: readonly PeerAddress[];
      /** The swarm's rarest pieces, rarest first. May be empty. */
      readonly rarest: readonly PieceIndex[];
    }
  | { readonly type: "ask-source"; readonly channel: Channel; readonly pieces: number }
  | { readonly type: "grant-source"; readonly channel: Channel; readonly pieces: number }
  /** The supernode is waiting for the source, or for its turn to read. */
  | { readonly type: "swarm-waits"; readonly channel: Channel }
  /** A client is waiting for a range. */
  | { readonly type: "ask-list"; readonly channel: Channel }
  /** The list needs a read of the whole layer, which has begun or advanced. */
  | { readonly type: "list-pending"; readonly channel: Channel }
  /** The next part of the list. An empty list means that a signed hash suffices to verify a piece. */
  | {
      readonly type: "piece-list";
      readonly channel: Channel;
      /** The registry whose list it is, in lower case. Empty if the digest has verified it. */
      readonly registry: string;
      readonly first: PieceIndex;
      readonly hashes: Uint8Array;
    }
  /** Bytes that an agent has read for a client and not stored. */
  | { readonly type: "passed-through"; readonly digest: Digest; readonly bytes: number }
  /** Bytes since the node entered. Sent at most once a second, for `sampan swarm status`. */
  | {
      readonly type: "progress";
      readonly channel: Channel;
      readonly fromPeers: number;
      readonly fromSupernode: number;
      readonly fromSource: number;
      readonly sent: number;
    };

export type MessageType = Message["type"];
export type MessageOf<Type extends MessageType> = Extract<Message, { type: Type }>;
