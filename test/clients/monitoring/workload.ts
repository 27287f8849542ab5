// Starts a registry with a supernode, an agent and a store, and uses each feature that has a panel.

import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { osvRecord, writeFeed } from "@sampan/scanner/testing";
import { run } from "../../harness/command.ts";
import type { Bench } from "../client.ts";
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
  const { password } = registry;
  const login = { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: password };
  // Requests cost far less CPU time than the commands that would send them.
  const send = async (method: string, path: string, body?: object, secret: string = password) => {
    const headers = {
      authorization: `Basic ${btoa(`admin:${secret}`)}`,
      "content-type": "application/json",
    };
    const init = { method, headers, body: body === undefined ? null : JSON.stringify(body) };
    const response = await fetch(`http://${host}${path}`, init);
    const text = await response.text();
    if (body !== undefined && !response.ok) throw new Error(`${method} ${path} failed: ${text}`);
  };
  const upstream = { name: "upstream", type: "harbor", url: `http://${bench.registry.host}` };
  await send("POST", "/api/v2.0/registries", upstream);
  await send("POST", "/api/v2.0/projects", { project_name: "cache", registry_id: 1 });
  await send("POST", "/api/v2.0/replication/policies", {
    name: "copy",
    enabled: true,
    dest_registry: { id: 1 },
    trigger: { type: "event_based" },
    filters: [{ type: "name", value: "none/*" }],
  });

  const pd = await freeAddress();
  const ports = ["--pd-listen", pd, "--store-listen", "127.0.0.1:0"];
  const [store, { token }] = await allSettledOrThrow([
    start("store", ["kv", "up", ...ports, "--status-listen", admin.store]),
    invite(join(folder, "data"), supernode),
    sampan(["advisories", "update", "npm"], login),
  ]);
  const mirror = await freeAddress();
  const listen = ["--listen", mirror, "--pieces-listen", await freeAddress()];
  const own = { ...bench, registry };
  const [agent] = await allSettledOrThrow([
    start("agent", ["agent", "join", supernode, "--token", token, ...listen]),
    sampan(["kv", "put", "hello", "world", "--pd", pd]),
    pushWithSkopeo(own, await bench.images.small(folder), { image: `${host}/library/app:v1` }),
  ]);
  const from = `docker://${mirror}/${host.replace(":", "_")}/library/app:v1`;
  await run("skopeo", ["copy", "--src-tls-verify=false", from, `dir:${join(folder, "pulled")}`], {
    environment: await containersEnvironment(own),
  });

  // A miss in the proxy cache, a pull that a policy denies, and a failed login.
  const metadata = { enable_content_trust_cosign: "true" };
  await send("PUT", "/api/v2.0/projects/library", { metadata });
  await send("GET", "/v2/cache/library/missing/manifests/v1");
  await send("GET", "/v2/library/app/manifests/v1");
  await send("GET", "/v2/", undefined, "a-wrong-password");

  return {
    stopServers: async () => void (await Promise.all([registry.stop(), store.stop()])),
    stopAgent: () => agent.stop(),
  };
}

/** Waits for all steps even if one fails, so that each daemon has registered its cleanup. */
async function allSettledOrThrow<Steps extends readonly Promise<unknown>[] | []>(steps: Steps) {
  await Promise.allSettled(steps);
  return await Promise.all(steps);
}
