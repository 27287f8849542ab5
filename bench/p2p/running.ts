// Measures a registry that follows 5,000 agents with 50 containers each: its CPU time while nothing
// changes, and the searches for running images.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { forEachConcurrently } from "@sampan/env/async";
import { freeAddress } from "@sampan/env/testing/ports";
import { buildImage, type TestImage } from "@sampan/oci/testing";
import type { ApiRunningImages, ApiSecuritySummary } from "@sampan/registry/schema";
import { npmLayer, osvRecord, writeFeed } from "@sampan/scanner/testing";
import { type Child, launch } from "#harness/command";
import { waitFor } from "#harness/wait";
import { adminPassword, createSampan } from "../contenders/sampan.ts";
import type { Running } from "../harness/process.ts";
import { type BenchOptions, type Row, row } from "../harness/result.ts";
import { type Client, createClient } from "../registry/requests.ts";
import { get, polling, pushImage } from "../scan/registry.ts";
import { joinToken, startSupernode } from "./local-nodes.ts";
import type { Workload } from "./running-nodes.ts";

const nodes = 5_000;
const containers = 50;
const imageCount = 500;
const cve = "CVE-2099-0001";
/** The registry writes each node's confirmation once in this time, so a shorter window would miss those. */
const idleMs = 255_000;

export async function benchRunning({ rounds }: BenchOptions): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-running-"));
  // Thousands of nodes each sync a key file, so use a tmpfs if there is one.
  const keys = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "sampan-keys-"));
  const servers: Running[] = [];
  let agents: Child | undefined;
  let client: Client | undefined;
  try {
    const [address, jobPort] = [await freeAddress(), await freeAddress()];
    const token = {
      SAMPAN_PREHEAT_TOKEN: adminPassword,
      SAMPAN_CONTROL_TOKEN: `${adminPassword}-2`,
    };
    const settings = { ...token, SAMPAN_PREHEAT_LISTEN: jobPort };
    const supernode = await startSupernode(directory, address, undefined, settings);
    servers.push(supernode);
    const feed = join(directory, "feed");
    await writeFeed(feed, { npm: [osvRecord({ id: cve, ecosystem: "npm", name: "app" })] });
    const registry = await createSampan("none", {
      ...token,
      SAMPAN_SUPERNODE_URLS: `http://${jobPort}`,
      SAMPAN_ADVISORY_FEED: feed,
      SAMPAN_ADVISORY_MAX_AGE: "36500d",
    }).start(directory);
    servers.push(registry);
    client = createClient(registry.url, 8);
    const images = Array.from({ length: imageCount }, (_, at) =>
      buildImage([npmLayer("app", `1.0.${at}`)]),
    );
    const digests = images.map(({ manifest }) => manifest.digest);

    const file = join(import.meta.dirname, "running-nodes.js");
    const args = [file, address, joinToken(join(directory, "data")), keys, String(nodes)];
    agents = launch(process.execPath, args, { ipc: true });
    agents.process.send({ digests, containers } satisfies Workload);
    await Promise.all([agents.nextMessage(), pushScannedImages(client, images)]);
    await untilListed(client);
    console.error(`${nodes} nodes are listed`);

    const before = servers.map((server) => server.cpuSeconds());
    await sleep(idleMs);
    const [supernodeCpu = 0, registryCpu = 0] = servers.map(
      (server, at) => (100_000 * (server.cpuSeconds() - (before[at] ?? 0))) / idleMs,
    );
    const once = { better: "less", bar: 1, rounds: 1 } as const;
    const cpu = { ...once, unit: "% of a core" };
    return [
      row({ ...cpu, work: "at rest: CPU, registry" }, [registryCpu], limit(5)),
      row({ ...cpu, work: "at rest: CPU, supernode" }, [supernodeCpu], null),
      row(
        { ...once, work: "at rest: memory, supernode", unit: "MB" },
        [supernode.memory().now],
        null,
      ),
      ...(await searchRows(client, digests[0] ?? "", rounds)),
    ];
  } finally {
    client?.close();
    await agents?.kill();
    for (const server of servers) await server.stop();
    for (const folder of [directory, keys]) rmSync(folder, { recursive: true, force: true });
  }
}

function limit(figure: number): { name: string; figures: number[] } {
  return { name: "limit", figures: [figure] };
}

/** Every image has the vulnerability. */
async function pushScannedImages(client: Client, images: readonly TestImage[]): Promise<void> {
  await client.send("PUT", "/api/v2.0/projects/library", {
    headers: { "Content-Type": "application/json" },
    body: Buffer.from(JSON.stringify({ metadata: { auto_scan: "true" } })),
  });
  await forEachConcurrently(images, 8, (image, at) => pushImage(client, `app-${at}`, image));
  const scanned = async () =>
    (await get<ApiSecuritySummary>(client, "/security/summary")).total_vuls === imageCount;
  await waitFor("the scans", scanned, { ...polling, pollMs: 2_000 });
}

async function untilListed(client: Client): Promise<void> {
  const isListed = async () => {
    const { items } = await get<ApiRunningImages>(client, "/running/images");
    return items[0]?.running.nodes === nodes;
  };
  await waitFor("the inventory", isListed, { ...polling, pollMs: 2_000 });
}

async function searchRows(client: Client, everywhere: string, rounds: number): Promise<Row[]> {
  const searches = {
    "running images": "/running/images?page_size=100",
    "running images with a CVE": `/security/affected?cve_id=${cve}&running=true&page_size=100`,
    "running images with a package": "/security/packages?name=app&running=true&page_size=100",
    "security overview of running images": "/security/summary?running=true",
    "nodes of an image that runs on all": `/running/images/${everywhere}?page_size=100`,
  };
  const rows: Row[] = [];
  for (const [work, path] of Object.entries(searches)) {
    const times: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const startMs = performance.now();
      await get(client, path);
      times.push(performance.now() - startMs);
    }
    rows.push(row({ work, unit: "ms", better: "less", bar: 1, rounds }, times, limit(1_000)));
  }
  return rows;
}
