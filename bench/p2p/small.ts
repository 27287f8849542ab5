// Benchmarks small requests: a 1 KB blob through an agent compared with curl from the registry, and
// a supernode with thousands of agents (crowd.ts).

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "#harness/command";
import { adminPassword } from "../contenders/sampan.ts";
import type { Running } from "../harness/process.ts";
import { type BenchOptions, BenchRefusal, median, type Row, row } from "../harness/result.ts";
import { benchCrowd } from "./crowd.ts";
import { direct } from "./direct.ts";
import { pushBlob, startAgent, startRegistry } from "./local-nodes.ts";

const blobBytes = 1_000;
const pullsPerRound = 30;
/** The most latency that an agent may add. */
const extraMsMax = 15;

export async function benchSmall(options: BenchOptions): Promise<Row[]> {
  const { only, rounds } = options;
  const missing = direct.missing();
  if (missing !== null) throw new BenchRefusal(missing);
  const rows = "1 KB".includes(only) ? await benchPulls(options) : [];
  return "crowd".includes(only) ? [...rows, ...(await benchCrowd(rounds))] : rows;
}

async function benchPulls({ rounds, warmUp }: BenchOptions): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-small-"));
  const running: Running[] = [];
  try {
    const registry = await startRegistry(directory);
    running.push(registry.server);
    const agent = await startAgent(join(directory, "agent"), registry);
    running.push(agent);
    const pull = async (): Promise<Pulls> => {
      const path = await pushBlob(registry, blobBytes);
      const first = await curlMs(agent.url + path);
      const again = await curlMs(agent.url + path);
      return { registry: await curlMs(registry.server.url + path), first, again };
    };
    await warmUp.run("1 KB", [agent], pull);
    const taken: Pulls[] = [];
    for (let round = 1; round <= rounds; round += 1) {
      const pulls: Pulls[] = [];
      while (pulls.length < pullsPerRound) pulls.push(await pull());
      taken.push(medians(pulls));
      console.error(`round ${round} of ${rounds}: ${JSON.stringify(taken.at(-1))}`);
    }
    return rowsOf(taken);
  } finally {
    await Promise.all(running.map((server) => server.stop()));
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Milliseconds until the last byte. */
interface Pulls {
  readonly registry: number;
  /** The first pull through the agent, a cache miss. */
  readonly first: number;
  readonly again: number;
}

function medians(pulls: readonly Pulls[]): Pulls {
  const of = (name: keyof Pulls): number => median(pulls.map((each) => each[name]));
  return { registry: of("registry"), first: of("first"), again: of("again") };
}

async function curlMs(url: string): Promise<number> {
  const login = ["--user", `admin:${adminPassword}`];
  const args = ["-sS", "--fail", ...login, "-o", "/dev/null", "-w", "%{time_total}", url];
  const output = await run("curl", args);
  return Number(output) * 1000;
}

function rowsOf(taken: readonly Pulls[]): Row[] {
  const rounds = taken.length;
  const registry = taken.map((each) => each.registry);
  const through = (work: string, name: "first" | "again"): Row[] => {
    const told = { unit: "ms", better: "less", rounds } as const;
    const extra = taken.map((each) => Math.max(each[name] - each.registry, 0.001));
    const limit = { name: "limit", figures: [extraMsMax] };
    return [
      row(
        { ...told, work },
        taken.map((each) => each[name]),
        { name: "curl", figures: registry },
      ),
      row({ ...told, work: `${work}, more than curl`, bar: 1 }, extra, limit),
    ];
  };
  return [
    ...through("1 KB through an agent", "first"),
    ...through("1 KB through an agent, cached", "again"),
  ];
}
