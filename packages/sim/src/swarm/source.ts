// The origin of the image. Its readers share its uplink, and it counts the bytes that it serves.

import type { PieceIndex } from "@sampan/p2p/core";
import type { Layer } from "./image.ts";
import { type Network, newFlow } from "./network.ts";

/** The number of pieces in flight for each reader and layer. */
const readAhead = 4;

export class SimulatedSource {
  readonly node: number;
  readonly #network: Network;
  /** The source stops responding after this many bytes. */
  readonly #bytesMax: number;
  /** The pieces that each reader still needs, in order. */
  readonly #reads = new Map<number, Map<Layer, PieceIndex[]>>();
  givenBytes = 0;

  constructor(network: Network, at: { readonly rate: number; readonly bytesMax: number }) {
    this.#network = network;
    this.#bytesMax = at.bytesMax;
    this.node = network.addNode(at.rate, at.rate);
  }

  /** Sends the pieces in order. Returns false if the source has stopped responding. */
  read(reader: number, layer: Layer, pieces: readonly PieceIndex[]): boolean {
    if (this.givenBytes >= this.#bytesMax) return false;
    const reads = this.#reads.get(reader) ?? new Map<Layer, PieceIndex[]>();
    const waiting = reads.get(layer) ?? [];
    const isNew = waiting.length === 0;
    waiting.push(...pieces);
    this.#reads.set(reader, reads.set(layer, waiting));
    if (isNew) for (let ahead = 0; ahead < readAhead; ahead++) this.next(reader, layer);
    return true;
  }

  /** Starts the reader's next piece, if it has one. */
  next(reader: number, layer: Layer): void {
    const piece = this.#reads.get(reader)?.get(layer)?.shift();
    if (piece === undefined) return;
    const flow = newFlow(this.node, reader, layer, { first: piece, count: 1 });
    this.givenBytes += flow.left;
    this.#network.links.start(flow, this.#network.now);
  }

  forget(reader: number): void {
    this.#reads.delete(reader);
  }
}
