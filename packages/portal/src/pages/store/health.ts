// Sums up the state of a cluster in one word.

import type { ApiKvCluster } from "@sampan/registry/schema";

export type StoreHealth = "ok" | "warning" | "error";

export function clusterState(cluster: ApiKvCluster): StoreHealth {
  if (cluster.regions_without_quorum > 0) return "error";
  const isWhole = cluster.stores_up === cluster.stores && cluster.members.every((m) => m.reachable);
  return isWhole ? "ok" : "warning";
}
