// A roll-out in virtual time. It performs the actions of each node's mesh over simulated links, as a
// real node's I/O layer does over sockets.

import type { MeshAction, MeshEvent, PieceRun } from "@sampan/p2p/core";
import { itemAt, type Layer, layersOf } from "./image.ts";
import { Network } from "./network.ts";
import { NodeLinks } from "./node-links.ts";
import { type FullSettings, measuredLayers } from "./settings.ts";
import { SimulatedSource } from "./source.ts";
import { type Nature, newNode, type SwarmNode } from "./swarm-node.ts";
import { Transfers } from "./transfers.ts";
import type { World } from "./world.ts";

/** After this long without a supernode, an agent may read the source freely. */
const supernodeSilenceMs = 1_000;

export class SwarmWorld implements World {
  readonly network: Network;
  readonly source: SimulatedSource;
  readonly nodes: SwarmNode[] = [];
  readonly settings: FullSettings;
  /** The invariant violations. */
  readonly problems: string[] = [];
  readonly links: NodeLinks;
  readonly layers: readonly Layer[];
  readonly supernodes: SwarmNode[] = [];
  readonly #transfers: Transfers;
  /** The number of honest agents that still have to complete. */
  missing = 0;

  constructor(settings: FullSettings) {
    this.settings = settings;
    this.layers = layersOf(settings);
    this.network = new Network(settings.costs, {
      message: (node, event) => this.deliver(this.#node(node), event),
      piece: (flow) => this.#transfers.arrived(flow),
      wake: (node) => this.#wake(this.#node(node)),
    });
    this.source = new SimulatedSource(this.network, {
      rate: settings.sourceRate,
      bytesMax: settings.faults.sourceDies ? settings.bytes : Number.POSITIVE_INFINITY,
    });
    this.#transfers = new Transfers(this);
    this.links = new NodeLinks(this);
    // The source has a node number but no mesh, so a placeholder fills its slot.
    this.#add({ isSupernode: true, nature: "honest", rate: settings.seedRate, zone: "" });
  }

  addSupernode(): SwarmNode {
    const rate = this.settings.seedRate;
    this.network.addNode(rate, Math.max(rate, this.settings.sourceRate));
    const node = this.#add({ isSupernode: true, nature: "honest", rate, zone: "" });
    this.supernodes.push(node);
    return node;
  }

  addAgent(is: {
    readonly nature: Nature;
    readonly rate: number;
    readonly zone: string;
  }): SwarmNode {
    this.network.addNode(is.rate, is.rate);
    if (is.nature === "honest") this.missing += 1;
    return this.#add({ isSupernode: false, ...is });
  }

  /** Starts the node with the pieces that it has. */
  start(node: SwarmNode): void {
    node.isUp = true;
    node.startedAt = this.network.now;
    if (node.isSupernode) this.#startSupernode(node);
    else this.#startAgent(node);
  }

  /** Removes the node abruptly. */
  kill(node: SwarmNode): void {
    if (!node.isUp) return;
    this.links.remove(node);
    for (const swarm of node.open) this.deliver(node, { type: "close", swarm });
    node.open.clear();
    node.isUp = false;
    this.source.forget(node.number);
    if (node.isSupernode)
      this.#forEachRequest(node, (agent, layer) => this.#fallBack(agent, layer));
    else if (node.nature === "honest" && node.completedAt === null) this.missing -= 1;
  }

  deliver(node: SwarmNode, event: MeshEvent): void {
    if (!node.isUp) return;
    for (const action of node.mesh.step(event, this.network.now)) this.#perform(node, action);
    const { wakeAt } = node.mesh;
    if (wakeAt >= node.wakeAt) return;
    node.wakeAt = wakeAt;
    this.network.wake(wakeAt, node.number);
  }

  ownerOf(layer: Layer): SwarmNode {
    return itemAt(this.supernodes, layer.owner);
  }

  #add(is: Pick<SwarmNode, "isSupernode" | "nature" | "rate" | "zone">): SwarmNode {
    const { seed, neighboursAim } = this.settings;
    const number = this.nodes.length;
    const node = newNode({ ...is, number, seed, neighboursAim, layers: this.layers });
    this.nodes.push(node);
    return node;
  }

  #node(number: number): SwarmNode {
    return itemAt(this.nodes, number);
  }

  /** After a restart, every agent reconnects and asks again for the layers that it lacks. */
  #startSupernode(node: SwarmNode): void {
    const agents = this.nodes.filter(({ isSupernode, isUp }) => isUp && !isSupernode);
    this.network.charge(node.number, agents.length * this.settings.handshakeMs);
    for (const agent of agents) agent.neighbourhood.supernodeLinked(this.network.now);
    this.#forEachRequest(node, (agent, layer) => this.#ask(agent, layer));
  }

  #startAgent(node: SwarmNode): void {
    const { isCold, handshakeMs, parallel, layers } = this.settings;
    if (isCold) for (const { number } of this.supernodes) this.network.charge(number, handshakeMs);
    const count = node.nature === "honest" ? parallel : layers;
    for (let pull = 0; pull < count; pull++) this.#pullNext(node);
  }

  /** Visits the incomplete downloads of the layers that a supernode owns. */
  #forEachRequest(supernode: SwarmNode, visit: (agent: SwarmNode, layer: Layer) => void): void {
    for (const agent of this.nodes) {
      for (const layer of this.layers.slice(0, agent.isUp ? agent.requested : 0)) {
        const isComplete = itemAt(agent.have, layer.swarm).isFull;
        if (!isComplete && this.ownerOf(layer) === supernode) visit(agent, layer);
      }
    }
  }

  #pullNext(node: SwarmNode): void {
    const layer = this.layers[node.requested];
    if (layer === undefined) return;
    node.requested += 1;
    this.#ask(node, layer);
  }

  /** The agent gets nothing of a layer until its supernode has spent the layer's share of CPU time. */
  #ask(node: SwarmNode, layer: Layer): void {
    const { supernodeMs, costs } = this.settings;
    const owner = this.ownerOf(layer);
    if (!owner.isUp) {
      this.#fallBack(node, layer);
      return;
    }
    const doneAt = this.network.charge(owner.number, supernodeMs / measuredLayers);
    this.network.call(doneAt + costs.roundTripMs, () => {
      if (!node.isUp || !owner.isUp) return;
      this.#open(owner, layer);
      this.#open(node, layer);
      this.deliver(node, { type: "source-allowed", swarm: layer.swarm, pieces: 0 });
      this.links.register(node, layer);
    });
  }

  /** Lets the agent read the source if the layer's supernode stays away. */
  #fallBack(node: SwarmNode, layer: Layer): void {
    this.network.call(this.network.now + supernodeSilenceMs, () => {
      if (!node.isUp || this.ownerOf(layer).isUp) return;
      this.#open(node, layer);
      this.deliver(node, {
        type: "source-allowed",
        swarm: layer.swarm,
        pieces: Number.POSITIVE_INFINITY,
      });
    });
  }

  #open(node: SwarmNode, layer: Layer): void {
    const { swarm, pieceBytes, pieces } = layer;
    if (node.open.has(swarm)) return;
    node.open.add(swarm);
    const have = itemAt(node.have, swarm);
    this.deliver(node, { type: "open", swarm, have, pieceBytes });
    if (node.isSupernode) {
      const all = Array.from({ length: pieces }, (_, piece) => piece);
      this.source.read(
        node.number,
        layer,
        all.filter((piece) => !have.has(piece)),
      );
      return;
    }
    // A container runtime streams each layer from its start.
    this.deliver(node, { type: "urgent", swarm, piece: 0 });
    if (!have.isFull) this.links.need(node, swarm);
  }

  #wake(node: SwarmNode): void {
    if (this.network.now < node.wakeAt) return;
    node.wakeAt = Number.POSITIVE_INFINITY;
    this.deliver(node, { type: "tick" });
  }

  #perform(node: SwarmNode, action: MeshAction): void {
    if (action.type === "ban") {
      this.links.ban(node, action.peer);
      return;
    }
    const { type, swarm } = action;
    const { network } = this;
    const layer = itemAt(this.layers, swarm);
    const peer = node.number;
    switch (type) {
      case "have": {
        const event = { type, swarm, peer, pieces: action.pieces };
        for (const to of action.peers) network.sendMessage(peer, to, event);
        return;
      }
      case "offer":
      case "take": {
        if (type === "take") node.neighbourhood.used(action.peer, network.now);
        const event = { type, swarm, peer, piece: action.piece, count: action.count ?? 1 };
        network.sendMessage(peer, action.peer, event as MeshEvent);
        return;
      }
      case "pass":
        network.sendMessage(peer, action.peer, { type, swarm, peer });
        return;
      case "cancel":
      case "abort":
        network.sendMessage(peer, action.peer, { type, swarm, peer, piece: action.piece });
        return;
      case "send":
        node.neighbourhood.used(action.peer, network.now);
        this.#transfers.send(node, action.peer, layer, {
          first: action.piece,
          count: action.count ?? 1,
        });
        return;
      case "stop":
        this.#transfers.stop(peer, action.peer, layer, action.piece);
        return;
      case "seek":
        this.links.need(node, swarm);
        return;
      case "read-source":
        this.#readSource(node, layer, action);
        return;
      case "drop":
      case "ask-source":
        return;
      case "complete":
        if (!node.isSupernode) this.#completed(node, layer);
        return;
      default:
        action satisfies never;
    }
  }

  #completed(node: SwarmNode, { swarm }: Layer): void {
    if (!itemAt(node.have, swarm).isFull) {
      this.problems.push(
        `agent ${node.number} completed layer ${swarm} without all verified pieces`,
      );
    }
    node.neighbourhood.done(swarm);
    this.#pullNext(node);
    if (!node.have.every(({ isFull }) => isFull)) return;
    node.completedAt = this.network.now;
    this.missing -= 1;
  }

  #readSource(node: SwarmNode, layer: Layer, run: PieceRun): void {
    const pieces = Array.from({ length: run.count }, (_, at) => run.first + at);
    if (this.source.read(node.number, layer, pieces)) return;
    this.network.call(this.network.now + this.settings.costs.roundTripMs, () =>
      this.deliver(node, { type: "source-failed", swarm: layer.swarm, pieces }),
    );
  }
}
