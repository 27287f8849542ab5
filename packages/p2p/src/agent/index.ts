// Public API of the agent.

export type { BlockStore, StoredBlocks } from "../blocks/block-lists.ts";
export type { RemoveCached } from "../blocks/blocked-content.ts";
export { RuntimeStore, type RuntimeStoreStatus } from "../runtime-store/runtime-store.ts";
export {
  type Agent,
  type AgentDeps,
  type AgentOptions,
  createAgent,
  type ExchangeOwner,
} from "./agent.ts";
export type { Download } from "./downloads/download.ts";
export type { MountKeyStore } from "./mirror/lazy-mounts.ts";
export type { HttpHandler } from "./mirror/mirror.ts";
export { openPulledNames, type PulledNameStore, readPulledNames } from "./mirror/pulled-names.ts";
export type { ContainerRuntime } from "./preheat/runtime-pulls.ts";
export { openSavedPulls, readSavedPulls } from "./pulls/saved-pulls.ts";
export { type ListRuntime, RunningReporter } from "./running/running-reporter.ts";
export type { KnownNodeStore, KnownNodes } from "./standby/neighbours.ts";
export type { SupernodeConnection } from "./supernodes/connection.ts";
export type { UpstreamListStore, UpstreamLists } from "./supernodes/upstreams.ts";
