// Reports a supernode's nodes and swarms to the management API.

import type { ReceivedBytes } from "@sampan/p2p/supernode";
import type { P2pSource } from "@sampan/registry";
import type { ApiP2pTraffic, ApiSupernode, ApiSupernodeReport } from "@sampan/registry/schema";
import type { RunningSupernode } from "./running-supernode.ts";

/** `current` returns null while no supernode runs. It starts after the registry. */
export function createP2pSource(current: () => RunningSupernode | null): P2pSource {
  return {
    status() {
      const supernode = current();
      return supernode === null ? {} : { supernode: summarize(supernode) };
    },
    nodes: () =>
      (current()?.activity().nodes ?? []).map((node) => ({
        id: node.node,
        name: node.name,
        zone: node.zone,
        address: node.address,
        connected: node.isConnected,
        last_seen: new Date(node.lastSeenMs).toISOString(),
        received_bytes: trafficOf(node.receivedBytes),
      })),
    downloads: () =>
      (current()?.status().swarms ?? []).map((swarm) => ({
        digest: swarm.digest,
        repository: swarm.repository,
        ...(swarm.url === null ? {} : { url: swarm.url }),
        size: swarm.bytes,
        start_time: new Date(swarm.startedMs).toISOString(),
        nodes: swarm.members,
        downloading_nodes: swarm.downloading,
        downloading_bytes: swarm.downloadingBytes,
        source_failing: swarm.sourceFails,
        received_bytes: trafficOf(swarm.receivedBytes),
      })),
  };
}

/** Returns what a registry in another process reads. */
export function reportOf(supernode: RunningSupernode): ApiSupernodeReport {
  const source = createP2pSource(() => supernode);
  return {
    supernode: summarize(supernode),
    nodes: [...source.nodes()],
    downloads: [...source.downloads()],
  };
}

function summarize(supernode: RunningSupernode): ApiSupernode {
  const { cache, node, supernodes, swarms } = supernode.status();
  const { nodes, receivedBytes, startedMs } = supernode.activity();
  const connected = nodes.filter(({ isConnected }) => isConnected).length;
  return {
    id: node,
    address: supernode.address,
    start_time: new Date(startedMs).toISOString(),
    other_supernodes: [...supernodes],
    connected_nodes: connected,
    disconnected_nodes: nodes.length - connected,
    blobs: swarms.length,
    active_downloads: swarms.reduce((sum, swarm) => sum + swarm.downloading, 0),
    cache_bytes: cache.bytes,
    cache_limit_bytes: cache.bytesMax,
    received_bytes: trafficOf(receivedBytes),
  };
}

function trafficOf({ fromPeers, fromSupernode, fromSource }: ReceivedBytes): ApiP2pTraffic {
  return { from_peers: fromPeers, from_supernode: fromSupernode, from_source: fromSource };
}
