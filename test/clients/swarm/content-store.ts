// An agent that starts after its containerd has pulled an image shares containerd's layers, and keeps
// no copy of those that it downloads.

import { mkdir, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check } from "../client.ts";
import { startContainerd } from "../registry/containerd.ts";
import { pushWithSkopeo } from "../registry/containers-tools.ts";
import { createImageSet } from "../registry/images.ts";
import { startRelay } from "../relay.ts";
import { type AgentNode, askAdmin, end, sampan, startAgent, startSupernode } from "./cluster.ts";
import { startRuntimes } from "./node-runtimes.ts";

const imageMB = 12;
/** The limit on what the agent keeps, and on what the registry sends. */
const bytesMax = 0.05 * imageMB * 1_000_000;

export function contentStoreCheck(given: Bench): Check {
  return { name: "shares containerd's layers and keeps no copy", run: () => check(given) };
}

async function check(given: Bench): Promise<void> {
  const folder = join(given.folder, "content-store");
  await mkdir(folder);
  const counter = await startRelay({ to: () => given.registry.host, records: false });
  given.atEnd(() => counter.close());
  const bench = { ...given, folder, registry: { ...given.registry, host: counter.address } };
  const push = async (name: string, seed: number) => {
    await mkdir(join(folder, name));
    const layout = await createImageSet(seed, imageMB).large(join(folder, name));
    const image = `${counter.address}/${given.registry.publicProject}/${name}:v1`;
    await pushWithSkopeo(bench, layout, { image });
    return { image, layout };
  };
  const [earlier, later] = [await push("earlier", 431), await push("later", 432)];
  const { configuration, hostsFolder, socket } = await startContainerd(bench, false);
  const pull = (image: string) =>
    run("ctr", ["-a", socket, "images", "pull", "--hosts-dir", hostsFolder, image]);
  await pull(earlier.image);

  const supernode = await startSupernode(join(folder, "supernode"));
  bench.atEnd(() => end(supernode.daemon));
  const start = async (name: string, environment: Record<string, string>) => {
    const { invitation } = supernode;
    const agent = await startAgent({ folder: join(folder, name), invitation, environment });
    bench.atEnd(() => agent.stop());
    return agent;
  };
  const store = join(folder, "root", "io.containerd.content.v1.content");
  const holder = await start("holder", { SAMPAN_CONTENT_STORE: store });
  await sampan([
    "agent",
    "setup",
    "containerd",
    "--config",
    configuration,
    "--mirror",
    holder.mirror,
  ]);
  await pull(later.image);
  if ((await holder.status()).receivedBytes.fromSupernode === 0) {
    throw new Error("the pull bypassed the agent");
  }

  const peer = await start("peer", {});
  const runtimes = await startRuntimes(bench, peer, counter.address);
  const config = runtimes.containerd.configuration;
  await runtimes.agent("setup", "containerd", "--config", config, "--mirror", peer.mirror);
  await waitFor("the agent to drop its copy", async () => (await keptBytes(holder)) < bytesMax);

  // Without its cache, the supernode has only the node to get the layers from.
  await end(supernode.daemon);
  await run("rm", ["-r", join(folder, "supernode", "data", "pieces")]);
  await supernode.restart();
  for (const { adminListen } of [holder, peer]) {
    await waitFor("the supernode", async () => {
      const status = (await askAdmin(adminListen, "/status")) as {
        supernodes: { reachable: boolean }[];
      };
      return status.supernodes.every(({ reachable }) => reachable);
    });
  }
  const before = counter.answeredBytes;
  for (const { image, layout } of [earlier, later]) await runtimes.pull.ctr(image, layout);
  const sent = counter.answeredBytes - before;
  if (sent > bytesMax) throw new Error(`the registry sent ${sent} bytes`);
  const kept = await keptBytes(holder);
  if (kept > bytesMax) throw new Error(`the agent keeps ${kept} bytes`);
}

async function keptBytes({ folder }: AgentNode): Promise<number> {
  const pieces = join(folder, "data", "pieces");
  let bytes = 0;
  for (const name of await readdir(pieces)) {
    bytes += (await stat(join(pieces, name)).catch(() => null))?.size ?? 0;
  }
  return bytes;
}
