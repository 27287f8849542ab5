// Measures the searches of running images with 5,000 nodes of 50 containers each.
//
// The containers run 1,000 images. Each is the real Debian layer, with its 200 findings, and a small layer of
// its own. A search reads every page, and finds nothing, so it must visit every image.

import { changesOf, type Digest, nodeImagesOf } from "@sampan/oci/model";
import type { TestLayer } from "@sampan/oci/testing";
import type { ApiRunningImages } from "@sampan/registry/schema";
import { waitFor } from "#harness/wait";
import { untilQuiet } from "../harness/process.ts";
import type { Row } from "../harness/result.ts";
import type { Client } from "../registry/requests.ts";
import { type Cost, costOf, get, polling, post, withRegistry } from "./registry.ts";
import { copyFeed, pushImages } from "./rematch.ts";
import { costRow, target } from "./rows.ts";

const imageCount = 1_000;
const nodeCount = 5_000;
const containersPerNode = 50;
const nodesTogether = 50;

const searches = {
  "CVE search": "/security/affected?running=true&cve_id=CVE-2099-0001",
  "package search": "/security/packages?running=true&name=log4j-core",
  summary: "/security/summary?running=true&with_dangerous_cve=true&with_dangerous_artifact=true",
};

export function benchRunning(directory: string, base: TestLayer, rounds: number): Promise<Row[]> {
  return withRegistry(directory, copyFeed(directory), async ({ server, client }) => {
    await reportNodes(client, await pushImages(client, base, imageCount));
    const isScanned = async () =>
      (await get<ApiRunningImages>(client, "/running/images")).totals.scanned === imageCount;
    await waitFor("the scans of the running images", isScanned, { ...polling, pollMs: 2_000 });
    await untilQuiet(server);
    const rows: Row[] = [];
    for (const [name, path] of Object.entries(searches)) {
      const costs: Cost[] = [];
      for (let round = 1; round <= rounds; round++)
        costs.push((await costOf(server, () => readAllPages(client, path)))[0]);
      rows.push(costRow(`${name} of 1,000 images on 5,000 nodes`, costs, "seconds", target(1)));
    }
    return rows;
  });
}

async function reportNodes(client: Client, digests: readonly Digest[]): Promise<void> {
  for (let first = 0; first < nodeCount; first += nodesTogether) {
    const reports = Array.from({ length: nodesTogether }, (_, offset) => {
      const node = `node-${first + offset}`;
      const start = ((first + offset) * containersPerNode) % digests.length;
      const containers = digests
        .slice(start, start + containersPerNode)
        .map((digest, at) => ({ digest, image: "app", name: `default/pod-${at}/app` }));
      return { node, name: node, ...changesOf(null, nodeImagesOf(containers)) };
    });
    await post(client, "/running/reports", { reports });
  }
}

async function readAllPages(client: Client, path: string): Promise<void> {
  for (let next: string | undefined = `/api/v2.0${path}`; next !== undefined;) {
    const { headers } = await client.send("GET", next);
    next = /<(.*)>; rel="next"/.exec(String(headers["link"]))?.[1];
  }
}
