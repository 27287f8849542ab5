// Finds the store of the peer that a Raft message is for, and the region that goes with the message.

import type { Message } from "@sampan/raft";
import type { HeldRegions, PeerId, Region, RegionId, StoreId } from "../../core/index.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { decodeRegion, encodeRegion } from "../store-records.ts";

const nothing = Buffer.alloc(0);

export class PeerRoutes {
  readonly #held: HeldRegions;
  /**
   * Region metadata from other stores, used to address peers while the local peer is uninitialized
   * or out of date.
   */
  readonly #heardOf = new Map<RegionId, Region>();
  /** A cache, because every heartbeat carries its encoded region. */
  readonly #encoded = new WeakMap<Region, Uint8Array>();

  constructor(held: HeldRegions) {
    this.#held = held;
  }

  regionOf(id: RegionId): Region | null {
    return this.#held.byId(id) ?? this.#heardOf.get(id) ?? null;
  }

  learn(region: Region): void {
    this.#heardOf.set(region.id, region);
  }

  forget(id: RegionId): void {
    this.#heardOf.delete(id);
  }

  /**
   * Records the sender's region. A peer that was offline or is uninitialized may not know the
   * current leader's peer, but must respond to it.
   */
  hear({ about, group: id, message }: Envelope): void {
    const region = this.regionOf(id);
    if (about.length === 0 || region === null) return;
    if (region.peers.some((peer) => peer.id === message.from)) return;
    this.#heardOf.set(id, decodeRegion(Buffer.from(about)));
  }

  storeOf(id: RegionId, to: PeerId): StoreId | null {
    const isReceiver = (each: { readonly id: PeerId }) => each.id === to;
    const peer =
      this.#held.byId(id)?.peers.find(isReceiver) ?? this.#heardOf.get(id)?.peers.find(isReceiver);
    return peer?.storeId ?? null;
  }

  /** Returns the encoded region if the message carries it, and otherwise no bytes. */
  about(id: RegionId, message: Message): Uint8Array {
    const region = beginsPeers(message) ? this.#held.byId(id) : null;
    if (region === null) return nothing;
    const known = this.#encoded.get(region);
    if (known !== undefined) return known;
    // Copy the bytes, because a slice would keep Node's whole buffer pool alive.
    const bytes = new Uint8Array(encodeRegion(region));
    this.#encoded.set(region, bytes);
    return bytes;
  }
}

/** These messages carry the region, so that a receiver without a peer can create one. */
function beginsPeers({ type }: Message): boolean {
  return type === "vote" || type === "pre-vote" || type === "heartbeat";
}
