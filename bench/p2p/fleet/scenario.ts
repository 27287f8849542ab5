// One run of the fleet benchmark, for one build and one number of nodes.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { forEachConcurrently } from "@sampan/env/async";
import { freeAddress } from "@sampan/env/testing/ports";
import { verifyDigest } from "@sampan/oci/model";
import { type Child, launch } from "#harness/command";
import type { Running } from "../../harness/process.ts";
import { joinToken, startAgent, startSupernode } from "../local-nodes.ts";
import type { Command } from "./light-nodes.ts";
import {
  type FleetRegistry,
  type Image,
  layersAtOnce,
  manifestType,
  serveRegistry,
} from "./registry.ts";

export type RecordFigure = (phase: string, unit: string, figure: number) => void;

interface Fleet {
  readonly registry: FleetRegistry;
  readonly supernode: Running;
  readonly nodes: number;
  readonly record: RecordFigure;
  tell(command: Command): Promise<number>;
}

const agentCount = 4;
const connect = { type: "connect", cachedLayers: 300 } as const;
const imageLayers = 20;
const layerBytes = 1_000_000;
const idleSeconds = 20;
const pauseMs = 8_000;

export async function runFleet(
  {
    program,
    nodes,
    rounds,
  }: { readonly program: string; readonly nodes: number; readonly rounds: number },
  record: RecordFigure,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-fleet-"));
  // Thousands of nodes each sync a key file.
  const keys = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "sampan-keys-"));
  const registry = await serveRegistry();
  const address = await freeAddress();
  const agents: Running[] = [];
  let supernode: Running | undefined;
  let child: Child | undefined;
  try {
    supernode = await startSupernode(directory, address, program);
    const cluster = { supernode: address, token: joinToken(join(directory, "data"), program) };
    while (agents.length < agentCount)
      agents.push(await startAgent(join(directory, `agent-${agents.length}`), cluster, program));
    await measurePause({ registry, supernode, record }, agents);

    const file = join(import.meta.dirname, "light-nodes.js");
    const args = [file, address, cluster.token, keys, String(nodes)];
    const light = launch(process.execPath, args, { ipc: true });
    child = light;
    await light.nextMessage();
    const tell = (command: Command): Promise<number> => {
      light.process.send(command);
      return light.nextMessage();
    };
    const fleet = { registry, supernode, nodes, record, tell };
    await tell(connect);
    await measureIdle(fleet);
    await measureLinks(fleet, agents);
    // The first roll-out is a warm-up.
    await measureRollOut({ ...fleet, record: () => undefined });
    for (let round = 0; round < rounds; round += 1) await measureRollOut(fleet);

    await supernode.stop();
    supernode = await startSupernode(directory, address, program);
    await measureCommand({ ...fleet, supernode }, "all reconnect", connect);
  } finally {
    await child?.kill();
    for (const server of [...agents, supernode]) await server?.stop();
    registry.close();
    for (const folder of [directory, keys]) rmSync(folder, { recursive: true, force: true });
  }
}

async function measureIdle({ record, supernode }: Fleet): Promise<void> {
  await sleep(idleSeconds * 1000);
  const before = supernode.cpuSeconds();
  await sleep(idleSeconds * 1000);
  record("idle", "% of a core", (100 * (supernode.cpuSeconds() - before)) / idleSeconds);
  record("idle", "MB", supernode.memory().now);
}

async function measureRollOut(fleet: Fleet): Promise<void> {
  const { nodes, record, registry } = fleet;
  const image = registry.addImage(imageLayers, layerBytes);
  const before = registry.served.requests;
  await measureCommand(fleet, "roll-out", { type: "roll-out", image });
  record(
    "roll-out",
    "registry requests for each node",
    (registry.served.requests - before) / nodes,
  );
  await fleet.tell({ type: "leave", image });
  await sleep(5_000);
}

async function measureCommand(fleet: Fleet, phase: string, command: Command): Promise<void> {
  const { record, supernode } = fleet;
  supernode.startRecentPeak();
  const before = supernode.cpuSeconds();
  const failures = await fleet.tell(command);
  record(phase, "CPU s", supernode.cpuSeconds() - before);
  record(phase, "MB, peak", supernode.memory().recent);
  record(phase, "failed attempts", failures);
}

async function measureLinks(fleet: Fleet, agents: readonly Running[]): Promise<void> {
  const image = fleet.registry.addImage(imageLayers, layerBytes);
  await fleet.tell({ type: "enter", image });
  await Promise.all(agents.map((agent) => pull(agent, image)));
  // An agent goes on seeking after its pull.
  await sleep(10_000);
  fleet.record("an agent's pull", "links opened", await fleet.tell({ type: "count-links" }));
  await fleet.tell({ type: "leave", image });
}

async function measurePause(
  { record, registry, supernode }: Pick<Fleet, "record" | "registry" | "supernode">,
  agents: readonly Running[],
): Promise<void> {
  const pullEverywhere = (image: Image) => Promise.all(agents.map((agent) => pull(agent, image)));
  await pullEverywhere(registry.addImage(1, layerBytes));
  const before = registry.served.bytes;
  process.kill(supernode.pid, "SIGSTOP");
  await Promise.all([
    sleep(pauseMs).then(() => process.kill(supernode.pid, "SIGCONT")),
    pullEverywhere(registry.addImage(imageLayers, layerBytes)),
  ]);
  const copies = (registry.served.bytes - before) / (imageLayers * layerBytes);
  record("the supernode pauses for 8 s", "copies to four agents", copies);
}

async function pull({ pid, url }: Running, image: Image): Promise<void> {
  const headers = { accept: manifestType, authorization: `Bearer agent-${pid}` };
  const get = async (kind: string, { digest }: Pick<Image, "digest">): Promise<void> => {
    const path = `/v2/${image.repository}/${kind}/${digest}?ns=${image.registry}`;
    const response = await fetch(url + path, { headers });
    if (!verifyDigest(digest, new Uint8Array(await response.arrayBuffer())))
      throw new Error(`${url}${path}: status ${response.status}, and not the expected content`);
  };
  await get("manifests", image);
  await get("blobs", image.config);
  await forEachConcurrently(image.layers, layersAtOnce, (layer) => get("blobs", layer));
}
