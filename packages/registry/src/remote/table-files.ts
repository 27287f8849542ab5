// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as proxyCacheUnsentPulls from "./proxy-cache/unsent-pulls.store.ts";
export * as proxyCacheUpstreamLinks from "./proxy-cache/upstream-links.store.ts";
export * as registriesRemote from "./registries/remote-registries.store.ts";
export * as replicationDeletionCopies from "./replication/deletion/copies.store.ts";
export * as replicationExecutions from "./replication/executions/executions.store.ts";
export * as replicationPolicies from "./replication/policies/policies.store.ts";
export * as replicationRules from "./replication/rules/tables.store.ts";
export * as replicationTransferOwners from "./replication/transfer/owners.store.ts";
export * as replicationTransferUploads from "./replication/transfer/uploads.store.ts";
export * as replicationWorkersChanges from "./replication/workers/changes.store.ts";
export * as replicationWorkersLease from "./replication/workers/lease.store.ts";
export * as routingOverrides from "./routing/overrides.store.ts";
