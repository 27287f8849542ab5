// The health checks of a cluster, and what they read.

export { readPeerCertificate } from "../rpc/peer-certificate.ts";
export { clusterChecks } from "./cluster.health.ts";
export type { ClusterState } from "./cluster-state.ts";
export type { ClusterCheckDeps } from "./state-check.ts";
export { createStateReader, stateRequest } from "./state-reader.ts";
