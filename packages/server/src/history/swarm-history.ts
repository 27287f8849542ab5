// The history of a supernode, lone or in the registry's process.

import type { Env } from "@sampan/env";
import type { History, Series } from "@sampan/env/history";
import type { SupernodeTotals } from "@sampan/p2p/supernode";
import { createFileHistory } from "./history-file.ts";

export function createSwarmHistory(
  env: Env,
  dataDirectory: string,
  totals: () => SupernodeTotals,
): History {
  const of = (name: keyof SupernodeTotals) => () => totals()[name];
  const traffic = { unit: "bytes-per-second", kind: "counter" } as const;
  const series: Series[] = [
    { name: "from_peers", ...traffic, read: of("peerBytes") },
    { name: "from_supernode", ...traffic, read: of("supernodeBytes") },
    { name: "from_origin", ...traffic, read: of("originBytes") },
    { name: "nodes", unit: "count", kind: "gauge", read: of("connectedNodes") },
    { name: "errors", unit: "per-second", kind: "counter", read: of("failedRequests") },
    { name: "cache", unit: "bytes", kind: "gauge", read: of("cacheBytes") },
  ];
  return createFileHistory(env, dataDirectory, "swarm", series);
}
