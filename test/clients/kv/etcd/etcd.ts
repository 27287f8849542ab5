// Tests PD's etcd API against etcd itself, and with etcdctl.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { isInstalled, run, startDaemon } from "../../../harness/command.ts";
import { programFolder } from "../../built-programs.ts";
import type { Bench, Check, Client, PreparedNeed } from "../../client.ts";
import { startCluster, startStore } from "../store.ts";
import { compareWithEtcd } from "./comparison.ts";
import { etcdctlChecks, memberAddresses } from "./etcdctl.ts";

/** The package is only unpacked, because installing it would start a service. */
const etcdServer: PreparedNeed = {
  command: "etcd",
  version: "debian",
  whyUnavailable: () => (isInstalled("apt-get") ? null : "etcd is downloaded with apt-get"),
  async prepare(folder) {
    await mkdir(folder);
    const download = "apt-get download etcd-server";
    // A new machine has no package lists yet.
    const script = `(${download} || (apt-get update && ${download})) && dpkg-deb -x ./*.deb .`;
    await run("sh", ["-c", script], { directory: folder });
  },
};

const common = {
  group: "kv",
  needs: [etcdServer, { command: "etcdctl", packages: ["etcd-client"] }],
  needsRoot: false,
  onlyWay: "http",
};

export const etcdClients: readonly Client[] = [
  {
    ...common,
    name: "kv-etcd",
    async prepare(bench) {
      const pd = await startStore({ apiVersion: "v1", keys: "transactions" }, bench);
      return await checksOf([pd], { seeds: [1], steps: 800 }, bench);
    },
  },
  {
    ...common,
    name: "kv-etcd-cluster",
    async prepare(bench) {
      const endpoints = await memberAddresses((await startCluster(3, bench)).pd);
      return await checksOf(endpoints, { seeds: [2, 3, 4], steps: 1_500 }, bench);
    },
  },
];

async function checksOf(
  endpoints: readonly string[],
  { seeds, steps }: { readonly seeds: readonly number[]; readonly steps: number },
  bench: Bench,
): Promise<readonly Check[]> {
  const etcd = await startEtcd(bench);
  return [
    // These come first, while both sides are at the same revision.
    ...seeds.map((seed) => ({
      name: `gets etcd's responses and events for ${steps} random requests (seed ${seed})`,
      run: () => compareWithEtcd({ etcd, endpoints, seed, steps }),
    })),
    ...etcdctlChecks(endpoints),
  ];
}

/** Returns the address for clients. */
async function startEtcd(bench: Bench): Promise<string> {
  const [address, peers] = [await freeAddress(), `http://${await freeAddress()}`];
  const options = {
    name: "reference",
    "data-dir": join(bench.folder, "etcd"),
    "listen-client-urls": `http://${address}`,
    "advertise-client-urls": `http://${address}`,
    "listen-peer-urls": peers,
    "initial-advertise-peer-urls": peers,
    "initial-cluster": `reference=${peers}`,
  };
  const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  const logFile = join(bench.folder, "etcd.log");
  const daemon = startDaemon(join(programFolder(etcdServer), "usr/bin/etcd"), args, { logFile });
  bench.atEnd(() => daemon.stop());
  await daemon.ready(() => run("etcdctl", ["--endpoints", address, "get", "ready"]), {
    retryErrors: true,
  });
  return address;
}
