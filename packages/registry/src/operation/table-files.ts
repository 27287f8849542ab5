// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as auditForwarding from "./audit/forwarding.store.ts";
export * as auditSweeps from "./audit/sweeps.store.ts";
export * as healthFindings from "./health/findings.store.ts";
export * as healthMutes from "./health/mutes.store.ts";
export * as historyPoints from "./history/points.store.ts";
export * as migrations from "./migrations/migration.store.ts";
export * as migrationsRetired from "./migrations/retired-tables.store.ts";
export * as storageScrub from "./storage/scrub/scrub.store.ts";
export * as evictedNames from "./swarm-actions/evicted-names.store.ts";
export * as swarmAgents from "./swarm-blocks/agents.store.ts";
export * as swarmPublications from "./swarm-blocks/publication.store.ts";
