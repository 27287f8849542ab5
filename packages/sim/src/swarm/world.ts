// What the parts of a simulated roll-out share. swarm-world.ts implements it.

import type { MeshEvent } from "@sampan/p2p/core";
import type { Layer } from "./image.ts";
import type { Network } from "./network.ts";
import type { FullSettings } from "./settings.ts";
import type { SimulatedSource } from "./source.ts";
import type { SwarmNode } from "./swarm-node.ts";

export interface World {
  readonly settings: FullSettings;
  readonly network: Network;
  readonly source: SimulatedSource;
  readonly layers: readonly Layer[];
  /** All nodes, by number. */
  readonly nodes: readonly SwarmNode[];
  readonly supernodes: readonly SwarmNode[];
  ownerOf(layer: Layer): SwarmNode;
  /** Steps the node's mesh and performs its actions. */
  deliver(node: SwarmNode, event: MeshEvent): void;
}
