// Converts the image to eStargz in Sampan's registry and with ctr-remote, at the same gzip level.

import { setTimeout as sleep } from "node:timers/promises";
import { defaultGzipLevel } from "@sampan/oci/layers";
import { findCommand } from "#harness/command";
import { adminPassword, sampanProgram } from "../contenders/sampan.ts";
import { childrenCpuSeconds, measureCommand } from "../harness/process.ts";
import { startContainerd } from "../p2p/containerd.ts";
import type { Host } from "../p2p/star.ts";
import type { Stage } from "../p2p/way.ts";

export interface Cost {
  readonly cpuSeconds: number;
  readonly addedMegabytes: number;
}

/** A host is idle if it uses less than this share of a core for this long. */
const idleShare = 0.1;
const idleMs = 1_000;

/** Returns Debian's ctr-remote, or null. The one in STARGZ_BIN is another release. */
export function findCtrRemote(): string | null {
  return findCommand(process.env["BENCH_CTR_REMOTE"] || "/usr/bin/ctr-remote");
}

/** The registry must have just started, so that it holds no memory from the push. */
export async function convertInRegistry({ star }: Stage, image: string): Promise<Cost> {
  const { origin } = star;
  const [registry, ...path] = image.split("/");
  const environment = {
    SAMPAN_URL: `http://${registry}`,
    SAMPAN_USER: "admin",
    SAMPAN_PASSWORD: adminPassword,
  };
  const sampan = (...args: string[]) =>
    origin.launch(process.execPath, [sampanProgram, ...args], { environment }).succeeded();
  await sampan("project", "update", path[0] ?? "", "--lazy-pull", "estargz");
  await untilIdle(origin);
  origin.resetMemoryPeak();
  const before = { cpuSeconds: origin.cpuSeconds(), megabytes: origin.memoryPeak() };
  await sampan("artifact", "convert", path.join("/"));
  // The hashes of the new layers' pieces are part of the cost.
  await untilIdle(origin);
  return {
    cpuSeconds: origin.cpuSeconds() - before.cpuSeconds,
    addedMegabytes: origin.memoryPeak() - before.megabytes,
  };
}

/** Counts only ctr-remote itself, although containerd reads and stores the layers for it. */
export async function convertWithCtrRemote(
  stage: Stage,
  image: string,
  program: string,
): Promise<Cost> {
  const [registry = ""] = image.split("/");
  const options = { name: "containerd", registry, server: registry };
  const runtime = await startContainerd(stage, stage.star.origin, options);
  await runtime.download(image);
  const flags = ["--estargz", "--oci", "--estargz-compression-level", String(defaultGzipLevel)];
  const args = ["--address", runtime.socket, "images", "convert", ...flags, image, `${image}-ctr`];
  const before = childrenCpuSeconds();
  const { megabytes } = await measureCommand(program, args);
  return { cpuSeconds: childrenCpuSeconds() - before, addedMegabytes: megabytes };
}

async function untilIdle(host: Host): Promise<void> {
  for (let before = Number.NEGATIVE_INFINITY; ; await sleep(idleMs)) {
    const now = host.cpuSeconds();
    if (now - before < (idleShare * idleMs) / 1000) return;
    before = now;
  }
}
