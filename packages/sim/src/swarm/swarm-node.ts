// One simulated node: the production mesh of an agent or supernode, and the node's actual state.

import {
  createMesh,
  type Mesh,
  type Ms,
  Neighbourhood,
  PieceSet,
  type SwarmNumber,
} from "@sampan/p2p/core";
import type { Layer } from "./image.ts";

/** The limits on pieces in flight that real nodes have. */
const sendingMax = { agent: 16, supernode: 64 };

/** How an agent behaves when a peer requests a piece. */
export type Nature = "honest" | "corrupt" | "liar" | "stalling";

export interface SwarmNode {
  readonly number: number;
  readonly isSupernode: boolean;
  readonly nature: Nature;
  /** `zone/rack`. */
  readonly zone: string;
  /** The part of `zone` before the rack. */
  readonly zoneName: string;
  /** The link's rate in bits per second. */
  readonly rate: number;
  readonly mesh: Mesh;
  /** The verified pieces of each layer. */
  readonly have: readonly PieceSet[];
  /** The swarms that are open in the mesh. */
  readonly open: Set<SwarmNumber>;
  /** The number of layers that the runtime has requested. */
  requested: number;
  /** The production rule for an agent's links. It stays empty on a supernode. */
  readonly neighbourhood: Neighbourhood<number>;
  /** The swarms shared with each linked node. Both ends have the same array. */
  readonly links: Map<number, SwarmNumber[]>;
  readonly banned: Set<number>;
  isUp: boolean;
  wakeAt: Ms;
  startedAt: Ms;
  /** Null while pieces are missing. */
  completedAt: Ms | null;
  /** When the first piece arrived, which is what a container runtime waits for. */
  firstByteAt: Ms | null;
  sentBytes: number;
  wastedBytes: number;
  farBytes: number;
}

export function newNode(at: {
  readonly number: number;
  readonly isSupernode: boolean;
  readonly nature: Nature;
  readonly zone: string;
  readonly rate: number;
  readonly seed: number;
  readonly layers: readonly Layer[];
  readonly neighboursAim: number;
}): SwarmNode {
  const { number, isSupernode, nature, zone, rate, neighboursAim } = at;
  const seed = Math.imul(at.seed, 1_000_003) + number;
  const mesh = createMesh({
    seed,
    superSeeds: isSupernode,
    sendingMax: isSupernode ? sendingMax.supernode : sendingMax.agent,
    neighboursAim,
    measuresLinks: !isSupernode,
  });
  return {
    number,
    isSupernode,
    nature,
    zone,
    zoneName: zone.split("/")[0] ?? "",
    rate,
    mesh,
    have: at.layers.map(({ pieces }) =>
      nature === "honest" ? new PieceSet(pieces) : PieceSet.full(pieces),
    ),
    open: new Set(),
    requested: 0,
    neighbourhood: new Neighbourhood(mesh),
    links: new Map(),
    banned: new Set(),
    isUp: false,
    wakeAt: Number.POSITIVE_INFINITY,
    startedAt: 0,
    completedAt: null,
    firstByteAt: null,
    sentBytes: 0,
    wastedBytes: 0,
    farBytes: 0,
  };
}

/** 0: same rack, 1: same zone, 2: elsewhere. */
export function distanceOf(one: SwarmNode, other: SwarmNode): number {
  if (one.zone === other.zone) return 0;
  return one.zoneName === other.zoneName ? 1 : 2;
}
