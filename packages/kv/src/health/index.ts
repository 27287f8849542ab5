// The health checks of a cluster, and what they read.

export { readPeerCertificate } from "../rpc/peer-certificate.ts";
export type { HeatMapReply, MovesReply, RestoreTimesReply } from "./activity-replies.ts";
export { clusterChecks } from "./cluster.health.ts";
export type { ClusterState } from "./cluster-state.ts";
export type { ClusterCheckDeps } from "./state-check.ts";
export { createStateReader, type StateReader, stateRequest } from "./state-reader.ts";
