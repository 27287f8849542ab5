// The installation under test: PD, three stores, a registry on them, a supernode and agents. Their
// caches and retention periods are small, so that they reach their steady size early.

import { freeAddress } from "@sampan/env/testing/ports";
import { adminPassword, sampanProgram } from "../contenders/sampan.ts";
import { chooseAddresses, commandsOf, untilReplicated } from "../contenders/sampan-kv-cluster.ts";
import { joinToken } from "../p2p/local-nodes.ts";
import type { Server, Servers } from "./servers.ts";

export interface Site {
  /** The servers that run from start to end. */
  readonly measured: readonly Server[];
  readonly pdAddress: string;
  readonly registry: Server;
  readonly agents: readonly Server[];
  /** Starts one more agent, always on the same ports and data directory. */
  startVisitor(isNew: boolean): Promise<Server>;
}

export async function startSite(servers: Servers, directory: string): Promise<Site> {
  const start = (name: string, words: string[], address: string, env: Record<string, string>) =>
    servers.start({
      name,
      args: [sampanProgram, ...words],
      env,
      url: `http://${address}`,
      readyPath: words.includes("agent") ? "/v2/" : "/readyz",
    });

  const addresses = await chooseAddresses(1);
  const pdAddress = addresses.members[0]?.clients ?? "";
  const small = { SAMPAN_MEMORY_LIMIT: "128MiB", SAMPAN_CACHE_SIZE: "1MiB" };
  const cluster = await Promise.all(commandsOf(addresses, directory, small).map(servers.start));
  await untilReplicated(`http://${pdAddress}`);

  const host = await freeAddress();
  const registry = await start("registry", ["serve", "registry"], host, {
    SAMPAN_LISTEN: host,
    SAMPAN_ADMIN_LISTEN: await freeAddress(),
    SAMPAN_ADMIN_PASSWORD: adminPassword,
    SAMPAN_ADVISORY_FEED: "off",
    SAMPAN_STORE: `tikv://${pdAddress}`,
    SAMPAN_STORE_WAIT: "2m",
    SAMPAN_GC_GRACE: "1m",
    SAMPAN_TRASH_RETENTION: "30s",
    SAMPAN_UPLOAD_EXPIRY: "1m",
  });

  const swarm = { SAMPAN_PLAIN_HTTP: host, SAMPAN_DISK_RESERVE: "256MiB" };
  const [supernodeAddress, admin] = [await freeAddress(), await freeAddress()];
  const supernode = await start("supernode", ["serve", "supernode"], admin, {
    ...swarm,
    SAMPAN_SUPERNODE_LISTEN: supernodeAddress,
    SAMPAN_ADMIN_LISTEN: admin,
    SAMPAN_SUPERNODE_CACHE: "64MiB",
    SAMPAN_SOURCES: host,
  });

  const joining = ["agent", "join", supernodeAddress, "--token", joinToken(supernode.data)];
  const prepareAgent = async (name: string) => {
    const env = {
      ...swarm,
      SAMPAN_LISTEN: await freeAddress(),
      SAMPAN_PIECES_LISTEN: await freeAddress(),
      SAMPAN_ADMIN_LISTEN: await freeAddress(),
      SAMPAN_CACHE: "64MiB",
      SAMPAN_DEFAULT_REGISTRY: host,
    };
    return (isNew: boolean) =>
      start(name, isNew ? joining : ["serve", "agent"], env.SAMPAN_LISTEN, env);
  };
  const agents: Server[] = [];
  for (const name of ["agent-1", "agent-2"]) {
    const startAgent = await prepareAgent(name);
    agents.push(await startAgent(true));
  }
  const measured = [...cluster, registry, supernode, ...agents];
  return { measured, pdAddress, registry, agents, startVisitor: await prepareAgent("visitor") };
}
