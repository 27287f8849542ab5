// Public API of the supernode.

export type { BlockFeed } from "./access/block-feed.ts";
export type {
  Preheater,
  PreheatFile,
  PreheatImage,
  PreheatNodeStatus,
  PreheatRejection,
  PreheatRequest,
  PreheatScope,
  PreheatState,
  PreheatStatus,
} from "./preheat/preheat.ts";
export { openStartFiles } from "./requests/start-records.ts";
export type { RollOutNode, RollOutReader, RollOutSummary } from "./roll-outs/status.ts";
export { openAgentPulls } from "./status/lost-agents.ts";
export type {
  LinkedNode,
  NodeActivity,
  ReceivedBytes,
  SupernodeActivity,
  SupernodeStatus,
  SupernodeTotals,
  SwarmStatus,
} from "./status/status.ts";
export {
  createSupernode,
  type Supernode,
  type SupernodeDeps,
  type SupernodeOptions,
} from "./supernode.ts";
