// Public API of the supernode.

export { openAgentPulls } from "./lost-agents.ts";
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
} from "./preheat.ts";
export { openStartFiles } from "./start-records.ts";
export type {
  LinkedNode,
  NodeActivity,
  ReceivedBytes,
  SupernodeActivity,
  SupernodeStatus,
  SwarmStatus,
} from "./status.ts";
export {
  createSupernode,
  type Supernode,
  type SupernodeDeps,
  type SupernodeOptions,
} from "./supernode.ts";
