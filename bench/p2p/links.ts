// Benchmarks connections between nodes: the throughput of one, its CPU cost on both sides, and a
// supernode's memory per idle agent. The agents run in a separate process (link-agents.ts).

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { createNodeEnv } from "@sampan/env/node";
import { type Cluster, openCluster } from "@sampan/p2p/identity";
import { createLinkServer, dataBytesMax, type Link } from "@sampan/p2p/wire";
import { type Child, launch } from "#harness/command";
import { type BenchOptions, type Row, row } from "../harness/result.ts";

const bytes = 2 * 1024 ** 3;
const idleLinks = 5000;

export async function benchLinks({ rounds }: BenchOptions): Promise<Row[]> {
  const figures: Figures[] = [];
  for (let round = 0; round < rounds; round += 1) figures.push(await measure());
  const of = (name: keyof Figures): number[] => figures.map((each) => each[name]);
  const bar = (figure: number) => ({ name: "target", figures: [figure] });
  const speed = { unit: "MB/s", better: "more", rounds } as const;
  const idle = { unit: "KiB", better: "less", rounds } as const;
  return [
    row({ ...speed, work: "pieces over one link" }, of("speed"), null),
    // These rates are based on CPU time, which other load on the machine does not distort.
    row({ ...speed, work: "with a core for who sends", bar: 1 }, of("sending"), bar(500)),
    row({ ...speed, work: "with a core for who receives", bar: 1 }, of("receiving"), bar(500)),
    row({ ...idle, work: `memory of each of ${idleLinks} idle`, bar: 1 }, of("memory"), bar(150)),
  ];
}

interface Figures {
  /** Megabytes per second of wall time. `sending` and `receiving` are per second of CPU time. */
  readonly speed: number;
  readonly sending: number;
  readonly receiving: number;
  /** KiB per link. */
  readonly memory: number;
}

async function measure(): Promise<Figures> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-links-"));
  const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
  const cluster = await openCluster(env, join(directory, "cluster"));
  const waiting: ((link: Link) => void)[] = [];
  const server = await createLinkServer(
    env,
    {
      identity: () => cluster.identity(),
      introduction: () => ({ name: "bench", address: "", zone: "" }),
      onLink: (link) => waiting.shift()?.(link),
      registrar: cluster,
    },
    { listen: "127.0.0.1:0" },
  );
  const next = () => new Promise<Link>((resolve) => waiting.push(resolve));
  const setup = { address: server.address, cluster, directory: join(directory, "agent") };
  try {
    return { ...(await sendPieces(next(), setup)), memory: await holdIdle(next, setup) };
  } finally {
    await server.close();
    await rm(directory, { recursive: true });
  }
}

interface Setup {
  readonly address: string;
  readonly cluster: Cluster;
  readonly directory: string;
}

function startAgents({ address, cluster, directory }: Setup, links: number): Child {
  const file = join(import.meta.dirname, "link-agents.js");
  const args = [file, address, cluster.createToken(60_000), directory, String(links)];
  return launch(process.execPath, args, { stderr: "inherit" });
}

async function sendPieces(coming: Promise<Link>, setup: Setup): Promise<Omit<Figures, "memory">> {
  const agents = startAgents(setup, 1);
  const link = await coming;
  const received = new Promise<number>((resolve) => {
    link.receive((message) => {
      // The field carries the receiver's CPU time in milliseconds.
      if (message.type === "got") resolve(message.piece);
    });
  });
  const content = Buffer.alloc(dataBytesMax, "sampan");
  const start = performance.now();
  const startCpu = process.cpuUsage();
  for (let sent = 0; sent < bytes; sent += content.length) {
    await link.sendData({ type: "data", channel: 1, piece: 0, offset: 0, content });
  }
  link.send({ type: "pass", channel: 1 });
  const receivingMs = await received;
  const ms = performance.now() - start;
  const { user, system } = process.cpuUsage(startCpu);
  await agents.stop();
  const rate = (spentMs: number): number => bytes / 1000 / spentMs;
  return { speed: rate(ms), sending: rate((user + system) / 1000), receiving: rate(receivingMs) };
}

/** KiB of resident memory that each link adds, its garbage included. */
async function holdIdle(next: () => Promise<Link>, setup: Setup): Promise<number> {
  const before = process.memoryUsage.rss();
  const coming = Array.from({ length: idleLinks }, next);
  const agents = startAgents(setup, idleLinks);
  for (const link of await Promise.all(coming)) link.receive(() => undefined);
  const after = process.memoryUsage.rss();
  await agents.stop();
  return (after - before) / 1024 / idleLinks;
}
