// Measures how long one new advisory takes to reach the reports of 10,000 images.
//
// Each image is the real Debian layer, with its 200 findings, and a small layer of its own. The
// advisory names a package of the Debian layer, so every report changes. The time runs from the
// request for a feed update until the security summary counts the finding in every image.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Digest } from "@sampan/oci/model";
import { buildImage, type TestLayer } from "@sampan/oci/testing";
import type { ApiScanAllStats, ApiSecuritySummary } from "@sampan/registry/schema";
import { npmLayer } from "@sampan/scanner/testing";
import { advisoryFolder } from "#clients/scan/trivy";
import { waitFor } from "#harness/wait";
import { untilQuiet } from "../harness/process.ts";
import type { Row } from "../harness/result.ts";
import { type Client, eachAtOnce } from "../registry/requests.ts";
import { osvRecord } from "./large-feed.ts";
import {
  type Cost,
  connections,
  costOf,
  get,
  polling,
  post,
  pushImage,
  withRegistry,
} from "./registry.ts";
import { costRow, memoryTarget, target } from "./rows.ts";

const imageCount = 10_000;
const repositoryCount = 100;
/** The summary reads every scan record, so frequent polling would slow the re-match down. */
const pollMs = 500;

/** Returns the folder of a feed that the benchmark may change. */
export function copyFeed(directory: string): string {
  const feed = join(directory, "feed");
  for (const ecosystem of ["Debian", "npm"]) {
    mkdirSync(join(feed, ecosystem), { recursive: true });
    for (const name of ["all.zip", "modified_id.csv"]) {
      writeFileSync(
        join(feed, ecosystem, name),
        readFileSync(join(advisoryFolder, ecosystem, name)),
      );
    }
  }
  return feed;
}

export function benchRematch(directory: string, base: TestLayer, rounds: number): Promise<Row[]> {
  const feed = copyFeed(directory);
  return withRegistry(directory, feed, async ({ server, client }) => {
    await pushImages(client, base, imageCount);
    console.error(`new advisory: ${imageCount} images pushed`);
    await untilQuiet(server);
    const [scanAll] = await costOf(server, () => scanAllImages(client));
    console.error(`new advisory: ${imageCount} images scanned`);

    const findings = async () =>
      (await get<ApiSecuritySummary>(client, "/security/summary")).total_vuls;
    const costs: Cost[] = [];
    for (let round = 1; round <= rounds; round++) {
      await untilQuiet(server);
      const expected = (await findings()) + imageCount;
      publishAdvisory(join(feed, "Debian"), `DEBIAN-CVE-2099-${1000 + round}`);
      const [cost] = await costOf(server, async () => {
        await post(client, "/system/advisories/update", {});
        await waitFor("the re-match", async () => (await findings()) === expected, {
          ...polling,
          pollMs,
        });
      });
      costs.push(cost);
      console.error(`new advisory: round ${round} of ${rounds}`);
    }

    const images = `${imageCount.toLocaleString("en")} images`;
    const scanWork = `scan of ${images} on one base layer`;
    const work = `new advisory in ${images}`;
    return [
      costRow(scanWork, [scanAll], "seconds"),
      costRow(scanWork, [scanAll], "megabytes", memoryTarget),
      costRow(work, costs, "seconds", target(10)),
      costRow(work, costs, "cpuSeconds"),
      costRow(work, costs, "megabytes", memoryTarget),
    ];
  });
}

export async function pushImages(
  client: Client,
  base: TestLayer,
  count: number,
): Promise<Digest[]> {
  const first = buildImage([base]);
  const digests = [first.manifest.digest];
  await pushImage(client, "base", first);
  await eachAtOnce(repositoryCount, connections, (index) => {
    const mount = `mount=${base.digest}&from=library/base`;
    return client.send("POST", `/v2/library/app-${index}/blobs/uploads/?${mount}`);
  });
  // The base image is one of the images.
  await eachAtOnce(count - 1, connections, (index) => {
    const own = npmLayer(`service-${index % repositoryCount}`, `1.0.${index}`);
    const image = buildImage([base, own]);
    digests.push(image.manifest.digest);
    return pushImage(client, `app-${index % repositoryCount}`, image, [own]);
  });
  return digests;
}

async function scanAllImages(client: Client): Promise<void> {
  await post(client, "/system/scanAll/schedule", { schedule: { type: "Manual" } });
  const check = async () => {
    const stats = await get<ApiScanAllStats>(client, "/scans/all/metrics");
    return stats.ongoing ? null : stats;
  };
  const stats = await waitFor("the scan of all images", check, { ...polling, pollMs: 2_000 });
  if (stats.metrics?.["Success"] !== imageCount) {
    throw new Error(`not every image was scanned: ${JSON.stringify(stats)}`);
  }
}

/** Adds a record as OSV's export does between two archives: a file and a line in the list. */
function publishAdvisory(folder: string, id: string): void {
  const modified = new Date().toISOString();
  const record = osvRecord({ id, modified, ecosystem: "Debian:12", name: "bash" });
  writeFileSync(join(folder, `${id}.json`), JSON.stringify(record));
  const list = join(folder, "modified_id.csv");
  writeFileSync(list, `${modified},${id}\n${readFileSync(list, "utf8")}`);
}
