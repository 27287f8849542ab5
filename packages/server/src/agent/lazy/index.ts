// Checks and repairs the layers that stargz-snapshotter has mounted (ADR 0047).

export { createAskAgent } from "./agent-requests.ts";
export { createDirectLayers } from "./direct-layers.ts";
export { describeFault, findLayerFaults } from "./faults.ts";
export { mountMissingLayers } from "./fuse-manager.ts";
export { layerFiles } from "./layer-files.ts";
export { createLazyNode, type LazyNode, type MountedLayers } from "./lazy-node.ts";
export { findPodLogins, type Kubelet } from "./pod-logins.ts";
export { createLayerRepair } from "./repair.ts";
export { createUseReports, type ReportDeps } from "./use-reports.ts";
