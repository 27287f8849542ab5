// A registry with a local advisory feed, and the requests that the scan benchmarks send to it.

import type { Content, TestImage } from "@sampan/oci/testing";
import type { ApiScanSummary } from "@sampan/registry/schema";
import { waitFor } from "#harness/wait";
import { createSampan } from "../contenders/sampan.ts";
import type { Running } from "../harness/process.ts";
import { type Client, createClient } from "../registry/requests.ts";

export const connections = 16;
/** Each poll costs the server CPU time, which counts against it. */
export const polling = { timeoutMs: 30 * 60_000, pollMs: 250 };

export interface ScanRegistry {
  readonly server: Running;
  readonly client: Client;
}

/** Starts a registry on the data in `directory`, and stops it when `work` ends. */
export async function withRegistry<T>(
  directory: string,
  feed: string,
  work: (registry: ScanRegistry) => Promise<T>,
): Promise<T> {
  const server = await createSampan("none", {
    SAMPAN_ADVISORY_FEED: feed,
    SAMPAN_ADVISORY_MAX_AGE: "36500d",
  }).start(directory);
  const client = createClient(server.url, connections);
  try {
    return await work({ server, client });
  } finally {
    client.close();
    await server.stop();
  }
}

/** Pushes to `library/NAME`. The repository must already have the blobs that are not in `blobs`. */
export async function pushImage(
  client: Client,
  name: string,
  { config, layers, manifest }: TestImage,
  blobs: readonly Content[] = layers,
): Promise<void> {
  for (const { digest, bytes } of [config, ...blobs]) {
    await client.send("POST", `/v2/library/${name}/blobs/uploads/?digest=${digest}`, {
      headers: { "Content-Type": "application/octet-stream" },
      body: bytes,
    });
  }
  await client.send("PUT", `/v2/library/${name}/manifests/${manifest.digest.slice(-12)}`, {
    headers: { "Content-Type": manifest.mediaType },
    body: manifest.bytes,
  });
}

/** Scans an image and returns its number of findings. Throws unless the feed covers all of it. */
export async function scanImage(client: Client, name: string, image: TestImage): Promise<number> {
  const path = `/projects/library/repositories/${name}/artifacts/${image.manifest.digest}`;
  await post(client, `${path}/scan`, {});
  const readScan = async () => {
    const artifact = await get<{ scan_overview?: Record<string, ApiScanSummary> }>(
      client,
      `${path}?with_scan_overview=true`,
    );
    const [overview] = Object.values(artifact.scan_overview ?? {});
    return overview?.complete_percent === 100 ? overview : null;
  };
  const scan = await waitFor(`the scan of ${name}`, readScan, polling);
  if (scan.scan_status !== "Success" || !scan.coverage?.covered || scan.summary === undefined) {
    throw new Error(`the scan of ${name} failed: ${JSON.stringify(scan)}`);
  }
  return scan.summary.total;
}

export async function get<Body>(client: Client, path: string): Promise<Body> {
  return JSON.parse((await client.send("GET", `/api/v2.0${path}`)).body.toString());
}

export async function post(client: Client, path: string, body: unknown): Promise<void> {
  await client.send("POST", `/api/v2.0${path}`, {
    headers: { "Content-Type": "application/json" },
    body: Buffer.from(JSON.stringify(body)),
  });
}

export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  /** Peak resident memory. */
  readonly megabytes: number;
}

/** Measures the whole registry process while `work` runs. */
export async function costOf<T>(server: Running, work: () => Promise<T>): Promise<[Cost, T]> {
  server.startRecentPeak();
  const cpuBefore = server.cpuSeconds();
  const startMs = performance.now();
  const result = await work();
  const cost = {
    seconds: (performance.now() - startMs) / 1000,
    cpuSeconds: server.cpuSeconds() - cpuBefore,
    megabytes: server.memory().recent,
  };
  return [cost, result];
}
