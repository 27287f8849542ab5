// Accepts the data streams on which this node sends pieces. A stream grants nothing: it carries only
// what its node requests on the control link, and closes with that link.

import { timingSafeEqual } from "node:crypto";
import type { Socket } from "node:net";
import type { Env } from "@sampan/env";
import { DataStream } from "../transfer/data-stream.ts";
import { streamAddon } from "../transfer/stream-addon.ts";
import type { StreamGreeting, StreamNumber } from "../wire/stream-messages.ts";
import { streamIdleMs, streamsPerPeerMax } from "./inbound-streams.ts";
import type { Peer } from "./peer-session.ts";
import { streamKeys } from "./stream-keys.ts";

/** A new connection can overtake the message that closed an earlier one. */
const perPeerMax = 2 * streamsPerPeerMax;
/**
 * The limit for all peers, which also bounds the threads. At it, the stream that has been idle longest gives
 * way. If all were used within `recentMs`, the new one is refused, and its node uses the control link.
 */
export const streamsMax = 1024;
const recentMs = 2_000;
/** The receiver normally closes a stream first, because only it knows whether a request is on its way. */
const idleMs = 2 * streamIdleMs;

export class OutboundStreams {
  readonly #env: Env;
  readonly #byPeer = new Map<Peer, Map<StreamNumber, DataStream>>();
  /** The least recently requested comes first. */
  readonly #all = new Set<DataStream>();

  constructor(env: Env) {
    this.#env = env;
  }

  /** Takes over a connection whose greeting names this peer. */
  accept(peer: Peer, socket: Socket, { stream: number, token }: StreamGreeting): void {
    const keys = streamKeys(peer.link, peer.link.node, number);
    const isValid = keys !== null && timingSafeEqual(keys.token, token);
    const stream = isValid ? this.get(peer, number) : null;
    if (stream === null) socket.destroy();
    else void stream.connect(socket, new Uint8Array(0));
  }

  /** A request can overtake its stream's connection, so either creates the stream. Null at the limit. */
  get(peer: Peer, number: StreamNumber): DataStream | null {
    const { link } = peer;
    const streams = this.#byPeer.get(peer) ?? new Map<StreamNumber, DataStream>();
    const known = streams.get(number);
    if (known !== undefined) {
      this.#all.delete(known);
      this.#all.add(known);
      return known;
    }
    const addon = streamAddon();
    const keys = streamKeys(link, link.node, number);
    if (addon === null || keys === null || streams.size >= perPeerMax || !this.#makeRoom())
      return null;
    const onClosed = (reason: string): void => {
      streams.delete(number);
      this.#all.delete(stream);
      if (streams.size === 0) this.#byPeer.delete(peer);
      link.send({ type: "stream-closed", stream: number, byReceiver: false });
      this.#env.log.debug("a data stream closed", { address: link.address, reason });
    };
    const stream = new DataStream(this.#env.clock, { addon, number, key: keys.key, onClosed });
    this.#byPeer.set(peer, streams.set(number, stream));
    this.#all.add(stream);
    return stream;
  }

  closed(peer: Peer, number: StreamNumber): void {
    this.#byPeer.get(peer)?.get(number)?.close("the receiver closed it");
  }

  gone(peer: Peer): void {
    for (const stream of this.#byPeer.get(peer)?.values() ?? [])
      stream.close("its control link closed");
  }

  sweep(): void {
    for (const stream of this.#all) {
      stream.sweep();
      if (stream.idleMs > idleMs) stream.retire();
    }
  }

  #makeRoom(): boolean {
    for (const stream of this.#all) {
      if (this.#all.size < streamsMax) break;
      if (stream.idleMs > recentMs) stream.retire();
    }
    return this.#all.size < streamsMax;
  }
}
