// What registry.ts may import. README.md describes the area.

export { createManagement, type Management } from "./api-server.ts";
export { createOperationFeatures, type OperationDeps, type OperationHost } from "./features.ts";
export { createHarborMetrics } from "./harbor-metrics/feature.ts";
export type { HealthOptions } from "./health/health.job.ts";
export { storeNotReady } from "./health/store.health.ts";
export { createPortal } from "./portal.ts";
export { createMigrationLoop } from "./system/migrations.job.ts";
