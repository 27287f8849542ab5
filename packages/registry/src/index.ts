// The package's main entry point, for servers.

export type { SwarmKeys } from "./access/index.ts";
export { createAccessLog } from "./base/http/access-log.ts";
export { clientAddressOf } from "./base/http/forwarding.ts";
export type { Network } from "./base/http/networks.ts";
export { RequestOutcomes, type Tallies } from "./base/http/outcomes.ts";
export type { RequestCounts } from "./base/http/request-totals.ts";
export {
  createHttpServer,
  createHttpsServer,
  type HttpHandler,
  type HttpServerOptions,
  type KeyPair,
  replaceKeyPair,
} from "./base/http/server.ts";
export { pathOf } from "./base/http/target.ts";
export { createMasterKeys, type MasterKeys } from "./base/index.ts";
export { scaleCaches } from "./base/meta/cache-limit.ts";
export type { PieceLists } from "./content/distribution/piece-hashing.ts";
export type { PreheatOrder, PreheatProgress, PreheatSwarm } from "./delivery/preheat/feature.ts";
export { createRegistrySeries } from "./operation/history/registry-series.ts";
export { createSharedHistory } from "./operation/history/shared-history.ts";
export type {
  KvReport,
  KvSource,
  P2pSource,
  RollOutSource,
  StoreFailure,
  StoreResult,
  StoreSource,
} from "./operation/infrastructure/feature.ts";
export { createSwarmKeys } from "./operation/infrastructure/swarm-ca.ts";
export { checkMasterKey, protectKeys } from "./operation/keys/startup.ts";
export { initialise, resetPassword } from "./operation/startup/first-start.ts";
export { refuseOldRegistries } from "./operation/system/versions.ts";
export type { ReferenceClock } from "./recovery/clocks/reference.ts";
export { searchForOriginal } from "./recovery/copies/search.ts";
export type { Arrival } from "./recovery/copies/whereabouts.core.ts";
export {
  createRegistry,
  type Registry,
  type RegistryDeps,
  type RegistryOptions,
} from "./registry.ts";
