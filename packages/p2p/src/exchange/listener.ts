// Turns peer messages into mesh events. A protocol violation affects only the offending peer.

import type { MeshEvent } from "../core/index.ts";
import type { Message, MessageOf } from "../wire/messages.ts";
import type { ExchangeDeps } from "./exchange.ts";
import type { InboundTransfers } from "./inbound-transfers.ts";
import type { Claim, Peer, PeerSession } from "./peer-session.ts";
import type { Peers } from "./peers.ts";
import type { Swarm } from "./swarm.ts";

export interface ListenerDeps extends Pick<ExchangeDeps, "word" | "others"> {
  readonly tell: (event: MeshEvent) => void;
  readonly inbound: InboundTransfers;
  readonly peers: Peers;
}

const noSuchPiece = "sent a piece index that is out of range";

type SwarmMessage = Exclude<Extract<Message, { readonly channel: number }>, { type: "enter" }>;

export class Listener {
  readonly #deps: ListenerDeps;

  constructor(deps: ListenerDeps) {
    this.#deps = deps;
  }

  handleMessage(peer: Peer, message: Message): void {
    if (message.type === "data") this.#deps.inbound.data(peer, message);
    else if (message.type === "enter") this.#deps.peers.entered(peer, message);
    else if ("channel" in message) this.#aboutSwarm(peer, message);
    else this.#deps.others(peer.link, message);
  }

  #aboutSwarm(peer: Peer, message: SwarmMessage): void {
    const claim = peer.claims.get(message.channel);
    // Messages can cross: one side has just left the swarm.
    if (claim === undefined) return;
    if ("piece" in message && !isPiece(claim, message)) {
      this.#deps.peers.ban(peer, noSuchPiece);
      return;
    }
    switch (message.type) {
      case "ticket":
        this.#deps.peers.showedTicket(claim, message.ticket);
        break;
      case "leave":
        this.#deps.peers.hasLeft(claim);
        break;
      case "have":
        this.#have(peer, claim, message);
        break;
      default:
        if (claim.session !== null) this.#fromSession(claim.session, message);
    }
  }

  #have(peer: Peer, { have, session }: Claim, { pieces }: MessageOf<"have">): void {
    if (pieces.some((piece) => piece >= have.length)) {
      this.#deps.peers.ban(peer, noSuchPiece);
      return;
    }
    for (const piece of pieces) have.add(piece);
    if (session === null) return;
    const { swarm } = session;
    this.#deps.tell({ type: "have", swarm: swarm.number, peer: peer.number, pieces });
  }

  #fromSession(
    session: PeerSession,
    message: Exclude<SwarmMessage, { type: "ticket" | "leave" | "have" }>,
  ): void {
    const swarm = this.#deps.peers.swarmOf(session);
    const about = { swarm: swarm.number, peer: session.peer.number };
    switch (message.type) {
      case "offer": {
        const piece = message.piece < 0 ? null : message.piece;
        this.#deps.inbound.whenRoom(() => {
          this.#deps.tell({ type: "offer", ...about, piece });
        });
        break;
      }
      case "take":
        this.#take(swarm, session, message);
        break;
      case "pass":
        this.#deps.tell({ type: "pass", ...about });
        break;
      case "got":
      case "cancel":
        this.#deps.tell({ type: message.type, ...about, piece: message.piece });
        break;
      case "abort":
        this.#abort(session, message);
        break;
      case "hashes":
        if (swarm.hashesCame(session, message)) return;
        this.#deps.peers.ban(session.peer, "sent piece hashes with an invalid signature");
        break;
      case "ask-hashes":
        if (session.mayLearn) swarm.hashes.asked(session, message);
        break;
      case "ask-digest":
        void swarm.use(swarm.digestVerifier.respond(session));
        break;
      case "signed-digest":
        swarm.digestVerifier.receive(session, message.signature);
        break;
      case "want":
        this.#want(swarm, session, message);
        break;
      case "void":
        if (session.peer.link.role === "supernode") swarm.takenBack();
        break;
      case "data":
        return;
      default:
        this.#deps.word(swarm, session.peer.link, message);
        break;
    }
  }

  /** Aborts a request without a ticket or for a withheld piece. The mesh sees it as a pass. */
  #take(swarm: Swarm, { peer, mayReceive }: PeerSession, { piece }: MessageOf<"take">): void {
    const about = { swarm: swarm.number, peer: peer.number };
    if (mayReceive && swarm.verifier.mayShare(piece)) {
      this.#deps.tell({ type: "take", ...about, piece });
      return;
    }
    peer.link.send({ type: "abort", channel: swarm.number, piece });
    this.#deps.tell({ type: "pass", ...about });
  }

  #want(swarm: Swarm, { peer, mayReceive }: PeerSession, message: MessageOf<"want">): void {
    const { first, count, only } = message;
    if (first + count > swarm.held.have.length) {
      this.#deps.peers.ban(peer, noSuchPiece);
      return;
    }
    const about = { swarm: swarm.number, peer: peer.number };
    this.#deps.tell({ type: "peer-demand", ...about, first, count, only });
    if (mayReceive) this.#deps.word(swarm, peer.link, message);
  }

  #abort(session: PeerSession, { piece }: MessageOf<"abort">): void {
    const transfer = session.inbound.get(piece);
    if (transfer !== undefined) this.#deps.inbound.drop(transfer);
    const { swarm, peer } = session;
    this.#deps.tell({ type: "abort", swarm: swarm.number, peer: peer.number, piece });
  }
}

/** Validates a piece index. In an offer, -1 means any piece. */
function isPiece(
  claim: Claim,
  message: { readonly type: string; readonly piece: number },
): boolean {
  return message.piece < claim.have.length && message.piece >= (message.type === "offer" ? -1 : 0);
}
