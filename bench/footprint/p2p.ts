// Measures a new supernode and a new agent while one client pulls layers that neither has, and then
// a cached one.

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freeAddress } from "@sampan/env/testing/ports";
import { run } from "#harness/command";
import type { Build } from "../contenders/sampan.ts";
import { median } from "../harness/result.ts";
import { randomBlob } from "../p2p/random-blob.ts";
import type { Blob } from "../p2p/way.ts";
import { type Download, download, verifyDownload } from "./downloads.ts";
import type { Figures } from "./rows.ts";
import { repeats, type Site, untilIdle } from "./site.ts";

const layerBytes = 256 * 2 ** 20;
const cachedPulls = 8;
const fileServer = fileURLToPath(new URL("../p2p/file-server.js", import.meta.url));

/** The first layer is for the warm-up. */
export function writeLayers(directory: string): Blob[] {
  return Array.from({ length: 1 + repeats }, (_, index) =>
    randomBlob(join(directory, `layer-${index}`), layerBytes),
  );
}

export async function measureP2p(
  site: Site,
  build: Build,
  layers: readonly Blob[],
): Promise<Figures> {
  const origin = await freeAddress();
  await site.serveAt(origin, process.execPath, [
    fileServer,
    ...origin.split(":"),
    JSON.stringify(layers),
  ]);
  const { supernode, agent, mirror } = await startNodes(site, build, origin);
  await untilIdle(agent);

  const pulls = layers.map((blob): Download => {
    const url = `http://${mirror}/v2/library/bench/blobs/sha256:${blob.hash}?ns=${origin}`;
    return { url, blob, flags: [] };
  });
  const spent = { supernode: [] as number[], agent: [] as number[] };
  for (const pull of pulls) {
    await touchFreePages(2 * layerBytes);
    const before = { supernode: supernode.cpuSeconds(), agent: agent.cpuSeconds() };
    await download(pull);
    spent.supernode.push(supernode.cpuSeconds() - before.supernode);
    spent.agent.push(agent.cpuSeconds() - before.agent);
  }

  const cached = pulls.at(-1) as Download;
  await verifyDownload(cached, join(site.directory, "copy"));
  for (let count = 0; count < cachedPulls; count += 1) await download(cached);
  const perGiB = (seconds: readonly number[]) => (median(seconds.slice(1)) * 2 ** 30) / layerBytes;
  return {
    supernode: perGiB(spent.supernode),
    agent: perGiB(spent.agent),
    peak: agent.memory().peak,
  };
}

async function startNodes(site: Site, build: Build, origin: string) {
  const address = await freeAddress();
  const supernode = await site.serve(build, [
    ...["serve", "supernode", "--data", "supernode", "--plain-http", origin],
    ...["--supernode-listen", address, "--supernode-address", address],
  ]);
  const { token } = JSON.parse(
    await site.run(build, ["supernode", "token", "--data", "supernode", "--json"]),
  );
  const mirror = await freeAddress();
  const agent = await site.serve(build, [
    ...["agent", "join", address, "--token", token, "--data", "agent", "--plain-http", origin],
    ...["--listen", mirror, "--pieces-listen", await freeAddress()],
  ]);
  return { supernode, agent, mirror };
}

/** On some virtual machines, the first use of a page costs more than the pull that fills it. */
async function touchFreePages(bytes: number): Promise<void> {
  await run("dd", ["if=/dev/zero", "of=/dev/null", `bs=${bytes}`, "count=1"]);
}
