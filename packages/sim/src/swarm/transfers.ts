// Moves pieces between simulated nodes, stores them, and counts the bytes.

import { type Ms, type PieceIndex, type PieceRun, piecesOf, runsOf } from "@sampan/p2p/core";
import { bytesOf, itemAt, type Layer } from "./image.ts";
import { newFlow, type PieceFlow } from "./network.ts";
import { distanceOf, type SwarmNode } from "./swarm-node.ts";
import type { World } from "./world.ts";

const MiB = 1024 * 1024;

export class Transfers {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  send({ number, nature }: SwarmNode, to: number, layer: Layer, run: PieceRun): void {
    const { network } = this.#world;
    if (nature === "stalling") return;
    if (nature !== "liar") {
      const flow = newFlow(number, to, layer, run);
      flow.startedAt = network.now;
      network.links.start(flow, network.now);
      return;
    }
    for (let piece = run.first; piece < run.first + run.count; piece++) {
      network.sendMessage(number, to, { type: "abort", swarm: layer.swarm, peer: number, piece });
    }
  }

  /** Stops sending a piece. A run continues until all of its pieces are stopped. */
  stop(from: number, to: number, layer: Layer, piece: PieceIndex): void {
    const { network } = this.#world;
    const flow = network.links
      .sending(from)
      .find((one) => one.to === to && one.layer === layer && isCarried(one, piece));
    if (flow === undefined) return;
    if (flow.stopped.push(piece) < flow.count) return;
    network.links.stop(flow, network.now);
    this.#count(flow, bytesOf(layer, flow) - flow.left);
  }

  /** Handles a flow's last byte: notifies the sender at once, and the mesh when it is stored. */
  arrived(flow: PieceFlow): void {
    const { network, source, settings } = this.#world;
    const { from, to, layer } = flow;
    const bytes = bytesOf(layer, flow);
    this.#count(flow, bytes);
    if (from === source.node) source.next(to, layer);
    const runs = runsOf(piecesOf(flow).filter((piece) => isCarried(flow, piece)));
    const waitedMs = network.now - flow.startedAt;
    for (const { first: piece, count } of from === source.node ? [] : runs) {
      network.sendMessage(to, from, {
        type: "got",
        swarm: layer.swarm,
        peer: to,
        piece,
        count,
        waitedMs,
      });
    }
    network.call(network.now + (bytes / MiB) * settings.costs.pieceMsPerMiB, () => {
      for (const run of runs) this.#store(flow, run, waitedMs);
    });
  }

  #store({ from, to, layer: { swarm } }: PieceFlow, run: PieceRun, waitedMs: Ms): void {
    const { first: piece, count } = run;
    const { nodes, network, source } = this.#world;
    const node = itemAt(nodes, to);
    if (!node.isUp) return;
    if (itemAt(nodes, from).nature === "corrupt") {
      this.#world.deliver(node, { type: "corrupt", swarm, peer: from, piece });
      return;
    }
    for (const one of piecesOf(run)) itemAt(node.have, swarm).add(one);
    if (swarm === 0 && piece === 0) node.firstByteAt ??= network.now;
    this.#world.deliver(node, {
      type: "stored",
      swarm,
      piece,
      count,
      waitedMs,
      from: from === source.node ? null : from,
    });
  }

  #count({ from, to, layer, first, count }: PieceFlow, bytes: number): void {
    const sender = itemAt(this.#world.nodes, from);
    const receiver = itemAt(this.#world.nodes, to);
    sender.sentBytes += bytes;
    for (let piece = first; piece < first + count; piece++) {
      if (itemAt(receiver.have, layer.swarm).has(piece)) receiver.wastedBytes += bytes / count;
    }
    if (!sender.isSupernode && distanceOf(sender, receiver) === 2) receiver.farBytes += bytes;
  }
}

function isCarried({ first, count, stopped }: PieceFlow, piece: PieceIndex): boolean {
  return piece >= first && piece < first + count && !stopped.includes(piece);
}
