// A malicious node that joins the cluster with a valid token. It uses the real protocol and links;
// only the content of its messages is wrong.

import { createNodeEnv } from "@sampan/env/node";
import type { Digest } from "@sampan/oci/model";
import { pieceCount, pieceRange } from "@sampan/oci/model";
import { PieceSet } from "@sampan/p2p/core";
import { joinCluster } from "@sampan/p2p/identity";
import {
  createDialer,
  createLinkServer,
  dataBytesMax,
  type Link,
  type Message,
  type PeerAddress,
} from "@sampan/p2p/wire";
import type { Invitation } from "../../clients/swarm/cluster.ts";
import type { Blob } from "./blobs.ts";

/**
 * `corrupt` sends wrong data. `lacks` offers every piece and sends none. `trickles` sends one byte
 * a second. `steals` presents the tickets of other peers and requests pieces.
 */
export type Misbehaviour = "corrupt" | "lacks" | "trickles" | "steals";

export interface HostileNode {
  /** How often the node misbehaved. A round in which it never did proves nothing. */
  readonly chances: number;
  /** The bytes that it received with stolen tickets. */
  readonly stolenBytes: number;
  close(): Promise<void>;
}

export interface HostileOptions {
  readonly misbehaviour: Misbehaviour;
  readonly blobs: readonly Blob[];
  readonly invitation: Invitation;
  readonly directory: string;
}

const trickleMs = 1_000;
const seekMs = 500;
const offersAhead = 4;

export async function startHostile(options: HostileOptions): Promise<HostileNode> {
  const env = createNodeEnv({ service: "hostile", log: { level: "error", format: "json" } });
  const { blobs, directory, invitation } = options;
  const member = await joinCluster(env, { ...invitation, directory });
  const identity = () => member.identity();
  let address = "";
  const introduction = () => ({ name: "hostile", address, zone: "" });
  const malicious = new MaliciousPeer(options.misbehaviour, blobs);
  const onLink = (link: Link): void => malicious.meet(link);
  const deps = { identity, introduction, onLink };
  const server = await createLinkServer(env, deps, { listen: "127.0.0.1:0" });
  address = server.address;
  const dialer = createDialer(env, identity, introduction);
  const ending = new AbortController();
  malicious.dial = async (peer) => {
    const link = await dialer.dial(peer.address, {}, ending.signal).catch(() => null);
    if (link !== null) malicious.meet(link);
  };
  await malicious.dial({ address: invitation.address });
  return {
    get chances() {
      return malicious.chances;
    },
    get stolenBytes() {
      return malicious.stolenBytes;
    },
    close: async () => {
      ending.abort();
      malicious.end();
      await server.close();
    },
  };
}

interface PieceOf {
  readonly channel: number;
  readonly piece: number;
}

class MaliciousPeer {
  dial: (peer: Pick<PeerAddress, "address">) => Promise<void> = async () => undefined;
  chances = 0;
  stolenBytes = 0;
  readonly #misbehaviour: Misbehaviour;
  readonly #blobs: readonly Blob[];
  readonly #links = new Map<string, Link>();
  /** Maps a peer and its channel number to our channel number. */
  readonly #channels = new Map<string, number>();
  readonly #timers = new Set<NodeJS.Timeout>();
  /** The first ticket that a peer presented, by digest. */
  readonly #tickets = new Map<string, Uint8Array>();

  constructor(misbehaviour: Misbehaviour, blobs: readonly Blob[]) {
    this.#misbehaviour = misbehaviour;
    this.#blobs = blobs;
  }

  /** Enters the swarm of every blob. A blob's channel number is its index in the list. */
  meet(link: Link): void {
    this.#links.set(link.node, link);
    link.receive((message) => this.#hear(link, message));
    void link.closed.then(() => {
      if (this.#links.get(link.node) === link) this.#links.delete(link.node);
    });
    for (const channel of this.#blobs.keys()) this.#enter(link, channel);
  }

  end(): void {
    for (const timer of this.#timers) clearInterval(timer);
    for (const link of this.#links.values()) link.close("the round is over");
  }

  #enter(link: Link, channel: number): void {
    const blob = this.#blobs[channel];
    if (blob === undefined) return;
    const bytes = blob.content.length;
    const pieces = pieceCount(bytes);
    const steals = this.#misbehaviour === "steals";
    const have = steals ? new PieceSet(pieces) : PieceSet.full(pieces);
    const ticket = (steals ? this.#tickets.get(blob.digest) : null) ?? new Uint8Array();
    const digest = blob.digest as Digest;
    link.send({ type: "enter", channel, digest, bytes, ticket, have: have.toBytes() });
  }

  #hear(link: Link, message: Message): void {
    if (message.type === "enter") {
      const ours = this.#blobs.findIndex((blob) => blob.digest === message.digest);
      this.#channels.set(`${link.node} ${message.channel}`, ours);
      if (ours >= 0) this.#met(link, ours, message.ticket);
      return;
    }
    const channel = "channel" in message ? this.#channelOf(link, message.channel) : -1;
    if (channel < 0) return;
    if (message.type === "peers") {
      for (const peer of message.peers) if (!this.#links.has(peer.node)) void this.dial(peer);
    } else if (message.type === "take") this.#misbehave(link, { channel, piece: message.piece });
    else if (message.type === "pass") this.#later(() => this.#offer(link, channel));
    else if (message.type === "got") this.#offer(link, channel);
    else if (
      (message.type === "offer" || message.type === "offer-run") &&
      this.#misbehaviour === "steals"
    ) {
      link.send({ type: "take", channel, piece: Math.max(message.piece, 0) });
    } else if (message.type === "data") this.stolenBytes += message.content.length;
  }

  #channelOf({ node }: Link, channel: number): number {
    return this.#channels.get(`${node} ${channel}`) ?? -1;
  }

  #met(link: Link, channel: number, ticket: Uint8Array): void {
    if (link.role === "supernode") {
      this.#every(seekMs, () => link.send({ type: "seek", channel }));
      return;
    }
    if (this.#misbehaviour !== "steals") {
      for (let count = 0; count < offersAhead; count++) this.#offer(link, channel);
      return;
    }
    const digest = this.#blobs[channel]?.digest ?? "";
    if (ticket.length === 0 || this.#tickets.has(digest)) return;
    this.#tickets.set(digest, ticket.slice());
    for (const other of this.#links.values()) {
      this.chances += 1;
      this.#enter(other, channel);
      // Requests for pieces that were not offered must also get nothing.
      for (let piece = 0; piece < 8; piece++) other.send({ type: "take", channel, piece });
    }
  }

  #offer(link: Link, channel: number): void {
    if (this.#misbehaviour !== "steals") link.send({ type: "offer", channel, piece: -1 });
  }

  #misbehave(link: Link, taken: PieceOf): void {
    const { channel, piece } = taken;
    this.chances += 1;
    const blob = this.#blobs[channel];
    if (blob === undefined || this.#misbehaviour === "lacks") return;
    const { start, end } = pieceRange(blob.content.length, piece);
    const wrong = Buffer.alloc(end - start, "wrong");
    if (this.#misbehaviour === "corrupt") void this.#send(link, taken, wrong);
    else this.#trickle(link, taken, blob.content.subarray(start, end));
  }

  async #send(link: Link, of: PieceOf, content: Buffer): Promise<void> {
    for (let offset = 0; offset < content.length; offset += dataBytesMax) {
      const part = content.subarray(offset, offset + dataBytesMax);
      if (!(await link.sendData({ type: "data", ...of, offset, content: part }))) return;
    }
  }

  #trickle(link: Link, of: PieceOf, content: Buffer): void {
    let offset = 0;
    this.#every(trickleMs, () => {
      const part = content.subarray(offset, offset + 1);
      void link.sendData({ type: "data", ...of, offset, content: part });
      offset += 1;
    });
  }

  #every(ms: number, work: () => void): void {
    work();
    this.#timers.add(setInterval(work, ms));
  }

  #later(work: () => void): void {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      work();
    }, 100);
    this.#timers.add(timer);
  }
}
