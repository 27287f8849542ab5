// Public API of the pure core, used by the exchange, the simulator and tests.

export { createMesh } from "./create-mesh.ts";
export { Introductions, type MemberNumber } from "./introductions.ts";
export type {
  Demand,
  Mesh,
  MeshAction,
  MeshEvent,
  MeshOptions,
  Ms,
  PeerNumber,
  PieceRun,
  SwarmNumber,
} from "./mesh.ts";
export { Neighbourhood, type NeighbourhoodAction, neighboursMax } from "./neighbourhood.ts";
export { type PieceIndex, PieceSet } from "./piece-set.ts";
export { rankByRendezvous } from "./rendezvous.ts";
export { piecesOf, runsOf } from "./runs.ts";
export { SourceBudget } from "./source-budget.ts";
