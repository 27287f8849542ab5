// The main process inside a cluster's namespaces. It starts every part, prints one line when the
// nodes are ready, and then provisions volumes. When it exits, the kernel ends all the other parts.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { errorMessage } from "@sampan/env";
import { run, startDaemon } from "../../../harness/command.ts";
import { startSampanDaemon } from "../../registry/registry-under-test.ts";
import { createImage, pushImage } from "../images.ts";
import { waitFor } from "../wait.ts";
import type { StartPart } from "./control-plane.ts";
import { startControlPlane } from "./control-plane.ts";
import * as layout from "./layout.ts";
import { bootNode, installNode } from "./node.ts";
import { createStorageClass, provisionVolumes } from "./volumes.ts";

const { bootstrap, controlAddress, nodes } = layout;
const logTailChars = 2_000;
const files = layout.clusterFiles(process.argv[2] as string);
process.stdin.on("close", () => process.exit(0)).resume();

const startPart: StartPart = (name, command, args) => {
  const daemon = startDaemon(command, args, { logFile: files.log(name) });
  daemon.process.on("exit", () => fail(`${name} exited`, [name]));
  return daemon;
};

try {
  await createNetwork();
  const [api] = await Promise.all([startControlPlane(files, startPart), startBootstrapRegistry()]);
  for (const node of nodes) {
    await installNode(files, node);
    await bootNode(files, node, startPart);
  }
  await createStorageClass(api);
  await waitFor("the nodes to accept pods", async () => {
    const { items } = await api<{ items: { spec: { taints?: unknown } }[] }>("/api/v1/nodes");
    // A node has the taint `not-ready` from its registration until it is ready.
    return items.filter((node) => node.spec.taints === undefined).length === nodes.length;
  });
  await waitFor("cluster DNS and Services", async () => {
    await fetch("https://kubernetes.default.svc.cluster.local/livez", {
      signal: AbortSignal.timeout(2_000),
    });
    return true;
  });
  console.log("ready");
  await provisionVolumes(files, api);
} catch (error) {
  fail(errorMessage(error), ["kube-apiserver", ...nodes.map((node) => node.name)]);
}

/** Connects the nodes to a bridge in this namespace, and routes each node's pod range to it. */
async function createNetwork(): Promise<void> {
  const ip = (line: string) => run("ip", line.split(" "));
  await ip("link set lo up");
  await ip("link add switch up type bridge");
  await ip(`address add ${controlAddress}/24 dev switch`);
  for (const { name, address, podRange } of layout.allNodes) {
    await ip(`netns add ${name}`);
    await ip(`link add ${name} up master switch type veth peer name eth0 netns ${name}`);
    await ip(`route add ${podRange} via ${address}`);
    const onNode = (line: string) => ip(`-netns ${name} ${line}`);
    await onNode("link set lo up");
    await onNode("link set eth0 up");
    await onNode(`address add ${address}/24 dev eth0`);
    await onNode(`route add default via ${controlAddress}`);
    for (const other of layout.allNodes) {
      if (other.name !== name) await onNode(`route add ${other.podRange} via ${other.address}`);
    }
  }
  await ip(`route add ${layout.serviceRange} via ${nodes[0].address}`);
}

async function startBootstrapRegistry(): Promise<void> {
  await startSampanDaemon(files.folder, {
    listen: `${controlAddress}:443`,
    host: bootstrap.host,
    authority: files.authority,
    environment: {
      SAMPAN_ADMIN_PASSWORD: bootstrap.password,
      SAMPAN_ADMIN_LISTEN: new URL(bootstrap.metricsUrl).host,
      SAMPAN_EXTERNAL_URL: bootstrap.url,
      SAMPAN_TLS_CERTIFICATE: join(files.certificates, "chain.pem"),
      SAMPAN_TLS_KEY: join(files.certificates, "server.key"),
    },
  });
  // Like the real pause program, the shell reaps the orphans of a pod that shares its processes.
  const command = ["sh", "-c", "trap exit TERM; while :; do sleep 86400 & wait; done"];
  const { source } = await createImage(files.folder, { command });
  await pushImage(source, layout.pauseImage, bootstrap);
  await pushImage(source, layout.busyboxImage, bootstrap);
}

function fail(cause: string, parts: readonly string[]): never {
  console.error(`the cluster failed: ${cause}`);
  for (const part of parts) {
    const log = readFileSync(files.log(part), { encoding: "utf8", flag: "a+" });
    console.error(`the end of the log of ${part}:\n${log.slice(-logTailChars)}`);
  }
  process.exit(1);
}
