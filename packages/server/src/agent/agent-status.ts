// The response to `GET /status` on the agent's admin port, which `sampan agent doctor` reads.

import type { RuntimeStoreStatus } from "@sampan/p2p/agent";
import type { CacheUsage } from "@sampan/p2p/pieces";
import type { RunningAgent } from "./open-agent.ts";
import type { ProbeStatus } from "./route-probes.ts";

export interface AgentStatus {
  readonly node: string;
  /** ISO 8601. */
  readonly certificateUntil: string;
  readonly supernodes: readonly {
    readonly address: string;
    readonly reachable: boolean;
    /** Why the connection failed. Null if it is open or was not tried yet. */
    readonly failure: string | null;
    /** True if an operator evicted this node from the cluster. */
    readonly evicted: boolean;
    /** Its `offlineLoginMaxAge`. Null if that is off or the supernode is not connected. */
    readonly offlineLoginMaxAgeMs: number | null;
  }[];
  readonly offlineLoginMaxAgeMs: number | null;
  /** Counted since the agent started. */
  readonly receivedBytes: {
    readonly fromPeers: number;
    readonly fromSupernode: number;
    readonly fromSource: number;
  };
  readonly cache: CacheUsage;
  readonly contentStore: RuntimeStoreStatus | null;
  readonly probes: ProbeStatus;
}

export function statusOf({
  agent,
  cache,
  member,
  probes,
  runtimeStore,
  store,
}: RunningAgent): AgentStatus {
  const { expiresMs, node } = member.identity();
  const { peer, source, supernode } = agent.received();
  return {
    node,
    certificateUntil: new Date(expiresMs).toISOString(),
    supernodes: agent.supernodes.map(({ address, answers, failure, isEvicted, link }) => {
      const offlineLoginMaxAgeMs = link === null ? null : agent.loginMaxAgeOf(link);
      return { address, reachable: answers, failure, evicted: isEvicted, offlineLoginMaxAgeMs };
    }),
    offlineLoginMaxAgeMs: cache.privateContent.grants.maxAgeMs,
    receivedBytes: { fromPeers: peer, fromSupernode: supernode, fromSource: source },
    cache: store.usage,
    contentStore: runtimeStore?.status ?? null,
    probes: probes.status(),
  };
}
