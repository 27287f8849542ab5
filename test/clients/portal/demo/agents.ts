// Starts agents that join a supernode, and pulls images through them as a container runtime does.

import { join } from "node:path";
import { createRegistryClient, type RegistryClient } from "../../replication/registry-client.ts";
import { type AgentNode, type Invitation, startAgent } from "../../swarm/cluster.ts";
import { administrator } from "./site.ts";

export interface AgentSpec {
  /** The host name that the agent sees. By default all agents have this machine's. */
  readonly name?: string;
  readonly zone: string;
  /** The agent's `downloadLimit` for each second, such as `256KiB`. The least is `64KiB`. */
  readonly downloadLimit?: string;
  /** The agent reads it at each start. It sets the limit only if `downloadLimit` is empty. */
  readonly configFile?: string;
}

export interface AgentsOptions {
  /** Each agent gets a subdirectory. */
  readonly folder: string;
  /** From `invite` or `startSupernode` in swarm/cluster.ts. */
  readonly invitation: Invitation;
  /** The `HOST:PORT` of the registry, which serves plain HTTP. */
  readonly registry: string;
  readonly agents: readonly AgentSpec[];
  atEnd(stop: () => Promise<void>): void;
}

/** Resolves when each agent has reached its supernodes. The result has the order of `agents`. */
export async function startAgents(options: AgentsOptions): Promise<AgentNode[]> {
  const { folder, invitation, registry } = options;
  const started: AgentNode[] = [];
  for (const [
    index,
    { name, zone, downloadLimit = "off", configFile = "" },
  ] of options.agents.entries()) {
    const agent = await startAgent({
      folder: join(folder, `agent-${index}`),
      invitation,
      environment: {
        ...(name !== undefined && { NODE_OPTIONS: withHostName(name) }),
        SAMPAN_CONFIG: configFile,
        SAMPAN_ZONE: zone,
        SAMPAN_CACHE: "256MiB",
        SAMPAN_DOWNLOAD_LIMIT: downloadLimit,
        SAMPAN_DEFAULT_REGISTRY: registry,
        SAMPAN_PLAIN_HTTP: registry,
      },
    });
    options.atEnd(agent.stop);
    started.push(agent);
  }
  return started;
}

/** An agent is named after its host, and only root can give a process a host name of its own. */
function withHostName(name: string): string {
  const script = `import os from "node:os";
    import { syncBuiltinESMExports } from "node:module";
    os.hostname = () => ${JSON.stringify(name)};
    syncBuiltinESMExports();`;
  const inherited = process.env["NODE_OPTIONS"] ?? "";
  return `${inherited} --import=data:text/javascript,${encodeURIComponent(script)}`;
}

/** Pulls as the demo's administrator. For an index, it pulls every platform. */
export function pullThrough(agent: AgentNode, repository: string, tag: string): Promise<void> {
  return pull(createRegistryClient(`http://${agent.mirror}`, administrator), repository, tag);
}

interface Manifest {
  readonly manifests?: readonly { readonly digest: string }[];
  readonly config?: { readonly digest: string };
  readonly layers?: readonly { readonly digest: string }[];
}

async function pull(mirror: RegistryClient, repository: string, reference: string): Promise<void> {
  const get = async (path: string) => {
    const response = await mirror.request("GET", `/v2/${repository}/${path}`);
    if (!response.ok) throw new Error(`cannot pull ${repository}: ${await response.text()}`);
    return response;
  };
  const manifest = (await (await get(`manifests/${reference}`)).json()) as Manifest;
  const { manifests = [], config = [], layers = [] } = manifest;
  for (const { digest } of manifests) await pull(mirror, repository, digest);
  await Promise.all(
    [config, layers].flat().map(async ({ digest }) => (await get(`blobs/${digest}`)).arrayBuffer()),
  );
}
