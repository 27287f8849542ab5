// Checks and repairs the layers that stargz-snapshotter has mounted (ADR 0047).

export { describeFault, findLayerFaults } from "./faults.ts";
export { createLazyNode, type LazyNode } from "./lazy-node.ts";
export { readPullSecrets } from "./pull-secrets.ts";
export { repairLayers } from "./repair.ts";
export { createUseReports, type ReportDeps } from "./use-reports.ts";
