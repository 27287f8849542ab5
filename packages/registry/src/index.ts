// The package's main entry point, for servers.

export { initialise, resetPassword } from "./auth/first-start.ts";
export type { PieceLists } from "./distribution/piece-hashing.ts";
export type { ReferenceClock } from "./features/clocks/index.ts";
export { type Arrival, searchForOriginal } from "./features/copies/index.ts";
export { createRegistrySeries, createSharedHistory } from "./features/history/index.ts";
export type {
  KvReport,
  KvSource,
  P2pSource,
  RollOutSource,
  StoreFailure,
  StoreResult,
  StoreSource,
} from "./features/infrastructure/index.ts";
export { createSwarmKeys } from "./features/infrastructure/swarm-ca.ts";
export {
  checkMasterKey,
  createMasterKeys,
  type MasterKeys,
  protectKeys,
  type SwarmKeys,
} from "./features/keys/index.ts";
export type { PreheatOrder, PreheatProgress, PreheatSwarm } from "./features/preheat/index.ts";
export { refuseOldRegistries } from "./features/system/versions.ts";
export { createAccessLog } from "./http/access-log.ts";
export { clientAddressOf } from "./http/forwarding.ts";
export type { Network } from "./http/networks.ts";
export { RequestOutcomes, type Tallies } from "./http/outcomes.ts";
export type { RequestCounts } from "./http/request-totals.ts";
export {
  createHttpServer,
  createHttpsServer,
  type HttpHandler,
  type HttpServerOptions,
  type KeyPair,
  replaceKeyPair,
} from "./http/server.ts";
export { pathOf } from "./http/target.ts";
export { scaleCaches } from "./meta/cache-limit.ts";
export {
  createRegistry,
  type Registry,
  type RegistryDeps,
  type RegistryOptions,
} from "./registry.ts";
