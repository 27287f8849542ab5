// Runs a standalone supernode in front of an unmodified registry, with two rate-limited agents.
// Checks the registry's traffic, and that real pulls get the right image while nodes are killed or
// paused.

import { mkdir, readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check } from "../client.ts";
import { pushWithSkopeo } from "../registry/containers-tools.ts";
import { createImageSet, type Layout } from "../registry/images.ts";
import { type Relay, startRelay } from "../relay.ts";
import {
  type AgentNode,
  end,
  receivedBytes,
  type Supernode,
  startAgent,
  startSupernode,
} from "./cluster.ts";
import { type NodeRuntimes, startRuntimes } from "./node-runtimes.ts";

/** A pull takes a few seconds, so that a fault can hit in the middle. */
const imageMB = 24;
const downloadLimit = "6MB";
/** The share of the image that is received before the fault. */
const middleShare = 0.25;

interface Cluster {
  /** Its registry address is that of `counter`. */
  readonly bench: Bench;
  /** Counts all traffic from the registry. */
  readonly counter: Relay;
  readonly supernode: Supernode;
  readonly nodes: readonly [Node, Node];
}

interface Node {
  readonly agent: AgentNode;
  readonly runtimes: NodeRuntimes;
}

interface Fault {
  readonly name: string;
  inject(cluster: Cluster): void;
  mend(cluster: Cluster): Promise<void>;
}

const faults: readonly Fault[] = [
  {
    name: "the agent is killed",
    inject: ({ nodes: [, { agent }] }) => void agent.daemon.process.kill("SIGKILL"),
    mend: ({ nodes: [, { agent }] }) => agent.restart(),
  },
  {
    name: "the other node is killed",
    inject: ({ nodes: [{ agent }] }) => void agent.daemon.process.kill("SIGKILL"),
    mend: ({ nodes: [{ agent }] }) => agent.restart(),
  },
  {
    name: "the supernode is killed",
    inject: ({ supernode }) => void supernode.daemon.process.kill("SIGKILL"),
    mend: ({ supernode }) => supernode.restart(),
  },
  {
    name: "the supernode hangs",
    inject: ({ supernode }) => void supernode.daemon.process.kill("SIGSTOP"),
    mend: ({ supernode }) => supernode.restart(),
  },
  {
    name: "the agent hangs",
    inject: ({ nodes: [, { agent }] }) => void agent.daemon.process.kill("SIGSTOP"),
    mend: ({ nodes: [, { agent }] }) => agent.restart(),
  },
];

export async function faultChecks(bench: Bench): Promise<readonly Check[]> {
  const cluster = await startCluster(bench);
  return [
    {
      name: "reads one copy from an unmodified registry",
      run: () => checkOneCopy(cluster),
    },
    ...faults.map((fault, index) => ({
      name: `completes pulls when ${fault.name}`,
      run: async () => {
        const pushed = await push(cluster, `fault-${index}`);
        await pullThrough(cluster, fault, pushed).finally(() => fault.mend(cluster));
      },
    })),
  ];
}

/**
 * The margin covers each runtime's manifests and tokens, and a few duplicate reads at the start.
 */
const copiesMax = 1.1;

/** On an overloaded machine, an agent times out and rightly reads the registry, so that pull is repeated. */
async function checkOneCopy(cluster: Cluster): Promise<void> {
  const [one, two] = cluster.nodes;
  for (let attempt = 1; ; attempt++) {
    const { image, layout } = await push(cluster, `whole-${attempt}`);
    const before = { bytes: cluster.counter.answeredBytes, timeouts: await countTimeouts(cluster) };
    await Promise.all([
      one.runtimes.pull.ctr(image, layout),
      two.runtimes.pull.cri(image, layout),
      two.runtimes.pull.podman(image, layout),
    ]);
    const copies = (cluster.counter.answeredBytes - before.bytes) / (await bytesOf(layout));
    if (copies <= copiesMax) return;
    const timeouts = (await countTimeouts(cluster)) - before.timeouts;
    if (timeouts === 0 || attempt === 3)
      throw new Error(`${copies.toFixed(2)} copies left the registry, after ${timeouts} timeouts`);
  }
}

async function countTimeouts({ nodes }: Cluster): Promise<number> {
  const logs = await Promise.all(nodes.map(({ agent }) => readFile(agent.daemon.logFile, "utf8")));
  return logs.join("").match(/the supernode is not responding|download stalled/g)?.length ?? 0;
}

/** Pushes an image with new blobs. */
async function push({ bench }: Cluster, name: string): Promise<Pushed> {
  const folder = join(bench.folder, name);
  await mkdir(folder);
  const seed = Buffer.from(name).reduce((sum, byte) => sum * 31 + byte, 7) % 1_000_000;
  const layout = await createImageSet(seed, imageMB).large(folder);
  const image = `${bench.registry.host}/${bench.registry.publicProject}/${name}:v1`;
  await pushWithSkopeo(bench, layout, { image });
  return { image, layout };
}

async function bytesOf({ path }: Layout): Promise<number> {
  const folder = join(path, "blobs", "sha256");
  const sizes = (await readdir(folder)).map(async (name) => (await stat(join(folder, name))).size);
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

interface Pushed {
  readonly image: string;
  readonly layout: Layout;
}

async function pullThrough(cluster: Cluster, fault: Fault, { image, layout }: Pushed) {
  const [one, two] = cluster.nodes;
  const before = receivedBytes(await two.agent.status());
  const pulls = [
    // The other node pulls too, so that it has pieces to serve.
    one.runtimes.pull.skopeo(image, layout).catch(() => undefined),
    two.runtimes.pull.ctr(image, layout),
    // Neither tool falls back to the registry in the middle of a blob, but a second pull does.
    two.runtimes.pull.skopeo(image, layout).catch(() => two.runtimes.pull.skopeo(image, layout)),
    two.runtimes.pull.podman(image, layout).catch(() => two.runtimes.pull.podman(image, layout)),
  ];
  const ended = Promise.all(pulls);
  ended.catch(() => undefined);
  const middle = imageMB * 1_000_000 * middleShare;
  await waitFor(
    "half of the pull",
    async () => receivedBytes(await two.agent.status()) - before > middle,
  );
  fault.inject(cluster);
  await ended;
}

async function startCluster(given: Bench): Promise<Cluster> {
  const folder = join(given.folder, "faults");
  await mkdir(folder);
  const counter = await startRelay({ to: () => given.registry.host, records: false });
  given.atEnd(() => counter.close());
  const bench = { ...given, folder, registry: { ...given.registry, host: counter.address } };
  const supernode = await startSupernode(join(folder, "supernode"));
  bench.atEnd(() => end(supernode.daemon));
  const start = async (name: string): Promise<Node> => {
    const agent = await startAgent({
      folder: join(folder, name),
      invitation: supernode.invitation,
      environment: { SAMPAN_DOWNLOAD_LIMIT: downloadLimit },
    });
    bench.atEnd(() => agent.stop());
    const runtimes = await startRuntimes(bench, agent, bench.registry.host);
    const { configuration } = runtimes.containerd;
    await runtimes.agent(
      "setup",
      "containerd",
      "--config",
      configuration,
      "--mirror",
      agent.mirror,
    );
    const podman = ["podman", "--user", "--mirror", agent.mirror];
    await runtimes.agent("setup", ...podman, "--registry", bench.registry.host);
    return { agent, runtimes };
  };
  return { bench, counter, supernode, nodes: [await start("one"), await start("two")] };
}
