// Starts a registry with a supernode, an agent and a store, and uses each feature that has a panel.

import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { osvRecord, writeFeed } from "@sampan/scanner/testing";
import type { Bench } from "../client.ts";
import { run } from "../command.ts";
import { containersEnvironment, pushWithSkopeo } from "../registry/containers-tools.ts";
import { startSampan } from "../registry/registry-under-test.ts";
import { invite, sampan, startNode } from "../swarm/cluster.ts";

export type AdminAddresses = Readonly<Record<"registry" | "agent" | "store", string>>;

export interface Workload {
  /** Stops the registry and the store. */
  stopServers(): Promise<void>;
  stopAgent(): Promise<void>;
}

export async function startWorkload(bench: Bench, admin: AdminAddresses): Promise<Workload> {
  const { folder } = bench;
  const start = async (name: "agent" | "store", args: readonly string[]) => {
    const daemon = await startNode(args, {
      adminListen: admin[name],
      environment: { SAMPAN_DATA: join(folder, name) },
      logFile: join(folder, `${name}.log`),
    });
    bench.atEnd(() => daemon.stop());
    return daemon;
  };

  const feed = join(folder, "feed");
  await writeFeed(feed, { npm: [osvRecord({ id: "CVE-2024-1000", ecosystem: "npm", name: "a" })] });
  const host = await freeAddress();
  const supernode = await freeAddress();
  const registry = await startSampan(folder, {
    listen: host,
    host,
    authority: null,
    environment: {
      SAMPAN_ADMIN_LISTEN: admin.registry,
      SAMPAN_SUPERNODE_LISTEN: supernode,
      SAMPAN_ADVISORY_FEED: feed,
    },
  });
  bench.atEnd(() => registry.stop());
  const login = { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: registry.password };
  const command = (line: string) => sampan(line.split(" "), login);
  await command("advisories update npm");
  await command(`registry create upstream http://${bench.registry.host} --type harbor`);
  await command("replication create copy --to upstream --trigger event --repository none/*");
  await command("project create cache --proxy upstream --public");

  const pd = await freeAddress();
  const ports = ["--pd-listen", pd, "--store-listen", "127.0.0.1:0"];
  const store = await start("store", ["kv", "up", ...ports, "--status-listen", admin.store]);
  await sampan(["kv", "put", "hello", "world", "--pd", pd]);

  const { token } = await invite(join(folder, "data"), supernode);
  const mirror = await freeAddress();
  const listen = ["--listen", mirror, "--pieces-listen", await freeAddress()];
  const agent = await start("agent", ["agent", "join", supernode, "--token", token, ...listen]);
  const own = { ...bench, registry };
  await pushWithSkopeo(own, await bench.images.small(folder), { image: `${host}/library/app:v1` });
  const from = `docker://${mirror}/${host.replace(":", "_")}/library/app:v1`;
  await run("skopeo", ["copy", "--src-tls-verify=false", from, `dir:${join(folder, "pulled")}`], {
    environment: await containersEnvironment(own),
  });

  // A miss in the proxy cache, a pull that a policy denies, and a failed login.
  await command("project policy library --require-cosign");
  const get = async (repository: string, password: string) => {
    const headers = { authorization: `Basic ${btoa(`admin:${password}`)}` };
    await (await fetch(`http://${host}/v2/${repository}/manifests/v1`, { headers })).text();
  };
  await get("cache/library/missing", registry.password);
  await get("library/app", registry.password);
  await get("library/app", "a-wrong-password");

  return {
    stopServers: async () => void (await Promise.all([registry.stop(), store.stop()])),
    stopAgent: () => agent.stop(),
  };
}
