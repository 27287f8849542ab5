// What the areas above this one may import. README.md describes the area.

export { createRemoteArea } from "./features.ts";
export {
  createProxyCacheFeature,
  createUpstreamsFeature,
  type ProxyCacheOptions,
} from "./proxy-cache/feature.ts";
export { linkUpstream, upstreamLinks } from "./proxy-cache/upstream-links.store.ts";
export { type Connect, createConnect } from "./registries/connection.ts";
export { addressOf } from "./registries/registry-type.core.ts";
export {
  findRemoteRegistry,
  listRemoteRegistries,
  remoteRegistries,
} from "./registries/remote-registries.store.ts";
export { findReducedFrom, spareCopies } from "./replication/deletion/copy-records.ts";
export { findExecution } from "./replication/executions/executions.store.ts";
export { findExcludingPolicy } from "./replication/policies/excluding-policies.store.ts";
export {
  compileFilters,
  destinationOf,
  type Filters,
  subjectOfTag,
} from "./replication/policies/filters.core.ts";
export {
  findPolicy,
  listPolicies,
  replicationPolicies,
} from "./replication/policies/policies.store.ts";
export { updatePolicy } from "./replication/policies/policies.ts";
export { type Policy, replicatesDeletions } from "./replication/policies/policy.core.ts";
export type { Replication } from "./replication/replication.ts";
export {
  beginFollowing,
  follow,
  type Offer,
  type OfferRefusal,
  readFollowing,
  receive,
  stopFollowing,
} from "./replication/rules/followers.ts";
export { readAsSource } from "./replication/rules/project-rules.ts";
export { requiresSignatures } from "./replication/rules/strictest.ts";
export { wire } from "./replication/rules/wire.api.ts";
export { readArtifact } from "./replication/transfer/local-source.store.ts";
export type { ReplicationDeps } from "./replication/transfer/sides.ts";
export { labelledArtifact } from "./replication/workers/consumer.ts";
export { cachedNames, isLeftToDockerHub } from "./routing/mirrored-names.store.ts";
export { isOverridden, overrides } from "./routing/overrides.store.ts";
export {
  denyMirror,
  denyMirrorFilter,
  denyProjectName,
  denyRepositoryName,
  denyRestoredName,
} from "./routing/refusals.api.ts";
export { createNameRouting } from "./routing/resolver.api.ts";
export {
  apiRouting,
  mirrorExists,
  readRouting,
  virtualPolicyProblem,
} from "./routing/settings.api.ts";
export { compareNames, compareRestoredNames } from "./routing/shared-names.ts";
export {
  findMembers,
  findSources,
  hasSharedName,
  isDecidedLocal,
  isLocalNamespace,
  isOwned,
  repositoriesOf,
} from "./routing/sources.store.ts";
export * as remoteTableFiles from "./table-files.ts";
