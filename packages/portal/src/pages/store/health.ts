// Sums up the state of a cluster in one word.

import type { ApiKvCluster } from "@sampan/registry/schema";

export type Health = "healthy" | "degraded" | "failing";

export function clusterHealth(cluster: ApiKvCluster): Health {
  if (cluster.regions_without_quorum > 0) return "failing";
  const isWhole = cluster.stores_disconnected === 0 && cluster.members.every((m) => m.reachable);
  return isWhole ? "healthy" : "degraded";
}
