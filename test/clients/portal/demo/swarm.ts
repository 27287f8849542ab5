// The demo's P2P network: the registry's supernode, one that runs apart, and agents that pull images.

import { randomBytes, randomUUID } from "node:crypto";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { buildImage } from "@sampan/oci/testing";
import { filesLayer } from "@sampan/scanner/testing";
import { waitFor } from "../../../harness/wait.ts";
import { createRegistryClient } from "../../replication/registry-client.ts";
import { type AgentNode, type Supernode, startSupernode } from "../../swarm/cluster.ts";
import { pullThrough, startAgents } from "./agents.ts";
import { administrator } from "./site.ts";

export interface DemoSwarm {
  readonly supernode: Supernode;
  readonly agents: readonly AgentNode[];
  /** The settings with which the registry takes part. */
  readonly environment: Readonly<Record<string, string>>;
  /** Starts the agents, and pulls through each in turn. The registry must have its images by then. */
  pullImages(): Promise<void>;
}

const specs = [
  { name: "east-1", zone: "east" },
  { name: "east-2", zone: "east" },
  { name: "west-1", zone: "west" },
];
/** Peers matter most for large layers, and the other images have only small ones. */
const weightsBytes = 16 * 1024 * 1024;
const images = [
  ["library/weights", "1.0"],
  ["library/base", "12.4"],
  ["library/base", "12.8"],
  ["analytics/models/recommender", "0.9.2"],
] as const;

export async function startDemoSwarm(
  folder: string,
  host: string,
  atEnd: (stop: () => Promise<void>) => void,
): Promise<DemoSwarm> {
  const preheatListen = await freeAddress();
  const shared = {
    SAMPAN_PREHEAT_TOKEN: randomUUID(),
    SAMPAN_CONTROL_TOKEN: randomUUID(),
    SAMPAN_SOURCES: host,
    SAMPAN_PLAIN_HTTP: host,
    SAMPAN_SUPERNODE_CACHE: "256MiB",
  };
  const supernode = await startSupernode(join(folder, "supernode"), {
    ...shared,
    SAMPAN_PREHEAT_LISTEN: preheatListen,
  });
  atEnd(() => supernode.daemon.stop());
  const { invitation } = supernode;
  const agents: AgentNode[] = [];
  return {
    supernode,
    agents,
    environment: {
      ...shared,
      SAMPAN_SUPERNODE_LISTEN: await freeAddress(),
      SAMPAN_SUPERNODES: invitation.address,
      SAMPAN_SUPERNODE_URLS: `http://${preheatListen}`,
      SAMPAN_CLUSTER_KEYS: join(folder, "supernode", "data", "cluster"),
    },
    async pullImages() {
      const weights = filesLayer({ weights: randomBytes(weightsBytes) });
      const model = buildImage([weights]);
      await createRegistryClient(`http://${host}`, administrator).push(
        "library/weights",
        model,
        "1.0",
      );
      agents.push(
        ...(await startAgents({ folder, invitation, registry: host, agents: specs, atEnd })),
      );
      for (const agent of agents) {
        await waitFor(
          "both supernodes",
          async () =>
            (await agent.status()).supernodes.filter((each) => each.reachable).length === 2,
        );
        for (const [repository, tag] of images) await pullThrough(agent, repository, tag);
      }
    },
  };
}
