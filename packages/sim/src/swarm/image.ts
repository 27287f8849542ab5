// The layers of the simulated image. Each layer has a swarm, whose number is the layer's index.

import { pieceBytes } from "@sampan/oci/model";
import { type PieceRun, rankByRendezvous, type SwarmNumber } from "@sampan/p2p/core";
import type { FullSettings } from "./settings.ts";

export interface Layer {
  readonly swarm: SwarmNumber;
  readonly bytes: number;
  readonly pieceBytes: number;
  readonly pieces: number;
  /** The index of the supernode that reads and seeds the layer. */
  readonly owner: number;
}

/** Divides the image into equal layers. As with real digests, some supernodes get more than others. */
export function layersOf(settings: FullSettings): readonly Layer[] {
  const bytes = Math.ceil(settings.bytes / settings.layers);
  const size = settings.pieceBytes ?? pieceBytes(bytes);
  const names = Array.from({ length: settings.supernodes }, (_, index) => String(index));
  return Array.from({ length: settings.layers }, (_, swarm) => ({
    swarm,
    bytes,
    pieceBytes: size,
    pieces: Math.ceil(bytes / size),
    owner: Number(rankByRendezvous(names, `${settings.seed}/${swarm}`)[0]),
  }));
}

export function bytesOf(layer: Layer, { first, count }: PieceRun): number {
  return Math.min(count * layer.pieceBytes, layer.bytes - first * layer.pieceBytes);
}

/** Returns the item of a node or a layer, which must exist. */
export function itemAt<Item>(items: readonly Item[], index: number): Item {
  const item = items[index];
  if (item === undefined) throw new Error(`there is no item ${index} among ${items.length}`);
  return item;
}
