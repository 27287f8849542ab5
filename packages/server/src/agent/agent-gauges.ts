// The agent's gauges, updated on each scrape.

import type { Metrics } from "@sampan/env";
import type { RunningAgent } from "./open-agent.ts";

export interface AgentGaugesOptions {
  readonly running: RunningAgent;
  readonly version: string;
}

export function createAgentGauges(
  metrics: Metrics,
  { running, version }: AgentGaugesOptions,
): { refresh(): void } {
  const gauge = (name: string, help: string) => metrics.gauge(name, { help });
  const cached = gauge("sampan_agent_cache_bytes", "Bytes reserved for cached blobs.");
  const cachedMax = gauge("sampan_agent_cache_bytes_max", "Size limit of the piece cache.");
  const blobs = gauge("sampan_agent_blobs", "Blobs that this node is downloading or seeding.");
  const fetching = gauge("sampan_agent_blobs_incomplete", "Blobs that this node is downloading.");
  const reachable = gauge("sampan_agent_supernodes_reachable", "Number of reachable supernodes.");
  metrics
    .gauge("sampan_info", { help: "Always 1; the label is the version.", labels: ["version"] })
    .set(1, { version });
  return {
    refresh() {
      const { agent, store } = running;
      const all = [...agent.downloads()];
      cached.set(store.usage.bytes);
      cachedMax.set(store.usage.bytesMax);
      blobs.set(all.length);
      fetching.set(
        all.filter(
          ({ isComplete, isPartial, readers }) => !isComplete && (!isPartial || readers > 0),
        ).length,
      );
      reachable.set(agent.supernodes.filter(({ answers }) => answers).length);
    },
  };
}
