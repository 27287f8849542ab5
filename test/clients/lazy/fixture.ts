// What the checks of lazy pulls share: an image of many files, and an agent whose traffic is counted.

import { ok } from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { buildImage, buildLayer, seededRandom, writeLayout } from "@sampan/oci/testing";
import { waitFor } from "../../harness/wait.ts";
import type { Bench } from "../client.ts";
import { credentials, pushWithSkopeo } from "../registry/containers-tools.ts";
import type { Layout } from "../registry/images.ts";
import { type Relay, startRelay } from "../relay.ts";
import {
  type AgentNode,
  end,
  receivedBytes,
  type Supernode,
  startAgent,
  startSupernode,
} from "../swarm/cluster.ts";

export const fileBytes = 512 * 1024;
export const fileCount = 48;
export const imageBytes = fileCount * fileBytes;

export interface FileImage extends Layout {
  /** Returns the line that `sha256sum /data/INDEX` prints. */
  sumOf(index: number): string;
}

/** The image has busybox, and a layer of random files in /data. Each version changes one more of them. */
export async function writeFileImage(
  folder: string,
  seed: number,
  version = 0,
): Promise<FileImage> {
  const files = Array.from({ length: fileCount }, (_, index) => {
    const isChanged = index % 7 === 3 && index < 7 * version;
    const bytes = seededRandom(seed * 1000 + index + (isChanged ? fileCount : 0)).bytes(fileBytes);
    return { type: "file" as const, path: `data/${index}`, bytes };
  });
  const busybox = await readFile("/bin/busybox");
  const image = buildImage([
    buildLayer([
      { type: "folder", path: "bin" },
      { type: "file", path: "bin/busybox", bytes: busybox, mode: 0o755 },
      // Images that share a layer would also share its mount.
      { type: "file", path: "seed", bytes: Buffer.from(String(seed)) },
    ]),
    buildLayer([{ type: "folder", path: "data" }, ...files], 0),
  ]);
  const path = join(folder, `image-${seed}-${version}`);
  await writeLayout(path, { v1: image });
  const sums = files.map(({ bytes }) => createHash("sha256").update(bytes).digest("hex"));
  const sumOf = (index: number) => `${sums[index]}  /data/${index}\n`;
  return { path, tag: "v1", digest: image.manifest.digest, sumOf };
}

export interface Pushed extends FileImage {
  /** The name of the eStargz copy. */
  readonly lazy: string;
}

/** The repository's project must convert its images. */
export async function pushConverted(
  bench: Bench,
  swarm: CountedSwarm,
  repository: string,
  seed: number,
): Promise<Pushed> {
  const { host } = bench.registry;
  const image = await writeFileImage(bench.folder, seed);
  await pushWithSkopeo(bench, image, { image: `${host}/${repository}:1` });
  const headers = { authorization: `Basic ${btoa(credentials(bench))}`, accept: "*/*" };
  const url = `http://${host}/v2/${repository}/manifests/1-esgz`;
  const isConverted = async () => (await fetch(url, { method: "HEAD", headers })).ok;
  await waitFor(`the copy of ${repository}`, isConverted, { pollMs: 500 });
  return { ...image, lazy: `${swarm.registry.address}/${repository}:1-esgz` };
}

/** The bytes that the registry sent, that the agent received, and that the agent sent to the runtime. */
export interface Traffic {
  readonly registry: number;
  readonly received: number;
  readonly served: number;
}

export interface CountedSwarm {
  /** Its address is the registry's name in images. */
  readonly registry: Relay;
  /** Its address is the mirror of the container runtime. */
  readonly mirror: Relay;
  readonly agent: AgentNode;
  readonly supernode: Supernode;
  /** Prints and returns the traffic during `work`. */
  measure(work: () => Promise<unknown>): Promise<Traffic>;
}

export async function startCountedSwarm(bench: Bench): Promise<CountedSwarm> {
  const registry = await startRelay({ to: () => bench.registry.host, records: false });
  bench.atEnd(() => registry.close());
  const supernode = await startSupernode(join(bench.folder, "supernode"));
  bench.atEnd(() => end(supernode.daemon));
  const { invitation } = supernode;
  const agent = await startAgent({
    folder: join(bench.folder, "agent"),
    invitation,
    environment: {},
  });
  bench.atEnd(() => agent.stop());
  const mirror = await startRelay({ to: () => agent.mirror, records: false });
  bench.atEnd(() => mirror.close());
  const totals = async (): Promise<Traffic> => ({
    received: receivedBytes(await agent.status()),
    registry: registry.answeredBytes,
    served: mirror.answeredBytes,
  });
  const measure = async (work: () => Promise<unknown>): Promise<Traffic> => {
    const before = await totals();
    await work();
    const after = await totals();
    const traffic = {
      registry: after.registry - before.registry,
      received: after.received - before.received,
      served: after.served - before.served,
    };
    const parts = Object.entries(traffic).map(([name, bytes]) => `${name} ${inMiB(bytes)}`);
    console.log(`     of ${inMiB(imageBytes)}: ${parts.join(", ")}`);
    return traffic;
  };
  return { registry, mirror, agent, supernode, measure };
}

export function expectBytes(what: string, bytes: number, min: number, max: number): void {
  const range = `${inMiB(min)} to ${inMiB(max)}`;
  ok(bytes >= min && bytes <= max, `${what} ${inMiB(bytes)}, instead of ${range}`);
}

function inMiB(bytes: number): string {
  return `${(bytes / 1024 / 1024).toFixed(2)} MiB`;
}
