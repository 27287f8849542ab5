// Public API of the agent.

export { RuntimeStore, type RuntimeStoreStatus } from "../runtime-store/runtime-store.ts";
export {
  type Agent,
  type AgentDeps,
  type AgentOptions,
  createAgent,
  type ExchangeOwner,
} from "./agent.ts";
export type { Download } from "./download.ts";
export type { HttpHandler } from "./mirror.ts";
export { openPulledNames, type PulledNameStore } from "./pulled-names.ts";
export type { ContainerRuntime } from "./runtime-pulls.ts";
export type {
  SupernodeConnection,
  /** @deprecated Use `SupernodeConnection`. */
  SupernodeConnection as SupernodeLine,
} from "./supernode-connection.ts";
export type { UpstreamListStore, UpstreamLists } from "./supernode-upstreams.ts";
