// Measures a supernode with thousands of agents: the memory of each idle connection, and the
// latency when 1,000 agents request the same small blob simultaneously.

import { randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freeAddress } from "@sampan/env/testing/ports";
import { parseDigest } from "@sampan/oci/model";
import { type Child, launch } from "#harness/command";
import type { Running } from "../harness/process.ts";
import { type Row, row } from "../harness/result.ts";
import { serveCounted } from "./counted-source.ts";
import type { Ask, CrowdMessage } from "./crowd-nodes.ts";
import { authorization, joinToken, startSupernode } from "./local-nodes.ts";
import { sha256 } from "./random-blob.ts";

const nodes = 5_000;
const processes = 2;
const requesters = 1_000;
const blobBytes = 10_000;
/** Time for the garbage from joining to be collected. */
const quiesceMs = 10_000;
/** V8 is still compiling during a supernode's first few thousand requests. */
const warmUps = 4;
const limits = { memory: 150, p99: 250, reads: 1, questions: 4 } as const;

export async function benchCrowd(rounds: number): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-crowd-"));
  // Thousands of nodes each sync a key file, so use a tmpfs if there is one.
  const keys = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "sampan-keys-"));
  const children: Child[] = [];
  let supernode: Running | null = null;
  try {
    const address = await freeAddress();
    supernode = await startSupernode(directory, address);
    const before = supernode.memory().now;
    const token = joinToken(join(directory, "data"));
    for (let count = 0; count < processes; count += 1) {
      const file = join(import.meta.dirname, "crowd-nodes.js");
      const args = [file, address, token, keys, String(nodes / processes)];
      children.push(launch(process.execPath, args, { ipc: true }));
    }
    await Promise.all(children.map((child) => child.nextMessage()));
    await sleep(quiesceMs);
    const memory = ((supernode.memory().now - before) * 1000) / nodes;
    console.error(`${nodes} nodes are linked: ${memory.toFixed(0)} KB each`);
    for (let count = 0; count < warmUps; count += 1) await askAtOnce(children, supernode);
    const crowds: Crowd[] = [];
    for (let round = 0; round < rounds; round += 1) {
      crowds.push(await askAtOnce(children, supernode));
    }
    return rowsOf(memory, crowds);
  } finally {
    for (const child of children) await child.kill();
    await supernode?.stop();
    for (const folder of [directory, keys]) rmSync(folder, { recursive: true, force: true });
  }
}

interface Crowd {
  readonly p99: number;
  /** The supernode's CPU time in milliseconds. */
  readonly cpu: number;
  readonly reads: number;
  readonly questions: number;
}

/** All nodes use the same credentials, as they would with a shared pull secret. */
async function askAtOnce(children: readonly Child[], supernode: Running): Promise<Crowd> {
  const content = randomBytes(blobBytes);
  const digest = parseDigest(`sha256:${sha256(content)}`);
  if (!digest.ok) throw new Error("cannot parse the generated digest");
  const source = await serveCounted(content, authorization);
  const wanted = {
    registry: source.name,
    repository: "library/bench",
    digest: digest.value,
    credential: authorization,
  };
  const ask: Ask = { requesters: requesters / children.length, wanted };
  const answers = children.map((child) => child.nextMessage<CrowdMessage>());
  const cpuBefore = supernode.cpuSeconds();
  for (const child of children) child.process.send(ask);
  const ms = (await Promise.all(answers)).flatMap((message) => {
    return message.type === "answered" ? message.ms : [];
  });
  const cpu = (supernode.cpuSeconds() - cpuBefore) * 1000;
  source.close();
  ms.sort((a, b) => a - b);
  const p99 = ms[Math.ceil(ms.length * 0.99) - 1] ?? Number.NaN;
  const crowd = { p99, cpu, ...source.asked };
  console.error(`${requesters} nodes request at once: ${JSON.stringify(crowd)}`);
  return crowd;
}

function rowsOf(memory: number, crowds: readonly Crowd[]): Row[] {
  const held = { better: "less", bar: 1, rounds: crowds.length } as const;
  const limit = (of: keyof typeof limits) => ({ name: "limit", figures: [limits[of]] });
  const crowd = `${requesters.toLocaleString("en")} nodes request 10 KB at once`;
  const of = (name: keyof Crowd) => crowds.map((each) => each[name]);
  return [
    row(
      {
        ...held,
        work: `supernode memory per node, ${nodes.toLocaleString("en")} nodes`,
        unit: "KB",
      },
      [memory],
      limit("memory"),
    ),
    row({ ...held, work: `${crowd}, p99`, unit: "ms" }, of("p99"), limit("p99")),
    row({ ...held, work: `${crowd}, supernode CPU`, unit: "ms" }, of("cpu"), null),
    row(
      { ...held, work: `${crowd}, reads from the origin`, unit: "" },
      of("reads"),
      limit("reads"),
    ),
    row(
      { ...held, work: `${crowd}, permission checks at the origin`, unit: "" },
      of("questions"),
      limit("questions"),
    ),
  ];
}
