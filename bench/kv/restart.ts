// Restarts every store and PD member of a cluster in turn, with SIGTERM alone, while clients write.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import {
  type Addresses,
  chooseAddresses,
  commandsOf,
  untilReplicated,
} from "../contenders/sampan-kv-cluster.ts";
import { startServer } from "../harness/process.ts";
import { startGroup } from "../harness/process-group.ts";
import { type BenchOptions, type Row, row } from "../harness/result.ts";

const delayMsMax = 500;
const pdMemberCount = 3;
/** Each writer has a region of its own. */
const writerCount = 8;
const writePauseMs = 20;
/** The load before the first restart, and after each one. */
const settleMs = 3_000;

interface Figures {
  writes: number;
  failed: number;
  slowestMs: number;
}

export async function benchKvRestart({ rounds }: BenchOptions): Promise<Row[]> {
  const seen: Figures[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
    seen.push(await measure(directory).finally(() => rmSync(directory, { recursive: true })));
    console.error(`round ${round + 1} of ${rounds}`);
  }
  const sum = (read: (each: Figures) => number) => [
    seen.reduce((all, each) => all + read(each), 0),
  ];
  const slowest = [Math.max(...seen.map((each) => each.slowestMs))];
  const target = { name: "target", figures: [delayMsMax] };
  return [
    row(
      { work: "writes, all rounds", unit: "writes", better: "more", rounds },
      sum((each) => each.writes),
      null,
    ),
    row(
      { work: "failed writes, all rounds", unit: "writes", better: "less", rounds },
      sum((each) => each.failed),
      null,
    ),
    row(
      { work: "slowest write, all rounds", unit: "ms", better: "less", bar: 1, rounds },
      slowest,
      target,
    ),
  ];
}

async function measure(directory: string): Promise<Figures> {
  const addresses = await chooseAddresses(pdMemberCount);
  const commands = commandsOf(addresses, directory, {});
  const servers = [...(await startGroup("cluster", commands)).members];
  const stopping = new AbortController();
  try {
    const endpoints = addresses.members.map(({ clients }) => clients);
    await untilReplicated(`http://${endpoints[0]}`);
    const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
    const client = await openClient(env, { transport: createGrpcTransport() }, { endpoints });
    const prefixes = Array.from({ length: writerCount }, (_, at) => `writer-${at}/`);
    await client.regions("transactional").split(prefixes.slice(1));
    const figures = { writes: 0, failed: 0, slowestMs: 0 };
    const writers = prefixes.map((prefix) => write(client, prefix, figures, stopping.signal));
    await sleep(settleMs);
    Object.assign(figures, { writes: 0, slowestMs: 0 });
    for (const [at, command] of commands.entries()) {
      await servers[at]?.stop();
      const server = await startServer({
        ...command,
        readyPath: "/readyz",
        url: statusUrls(addresses)[at] ?? "",
      });
      servers[at] = server;
      await sleep(settleMs);
      console.error(
        `restarted ${command.name}; slowest write so far: ${Math.round(figures.slowestMs)} ms`,
      );
    }
    stopping.abort();
    await Promise.all(writers);
    await client.close();
    return figures;
  } finally {
    stopping.abort();
    await Promise.all(servers.map((server) => server.stop()));
  }
}

function statusUrls({ members, stores }: Addresses): readonly string[] {
  return [...members, ...stores].map(({ status }) => `http://${status}`);
}

async function write(
  client: KvClient,
  prefix: string,
  figures: Figures,
  signal: AbortSignal,
): Promise<void> {
  for (let count = 0; !signal.aborted; count += 1) {
    const startMs = performance.now();
    try {
      const transaction = await client.begin();
      transaction.put(`${prefix}${count}`, "value");
      await transaction.commit();
      figures.writes += 1;
    } catch (error) {
      console.error(`a write failed: ${errorMessage(error)}`);
      figures.failed += 1;
    }
    figures.slowestMs = Math.max(figures.slowestMs, performance.now() - startMs);
    await sleep(writePauseMs);
  }
}
