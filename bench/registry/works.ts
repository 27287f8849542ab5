// The workloads that every registry receives: reading a manifest by tag, and pushing and pulling
// one large blob.

import { createHash } from "node:crypto";
import { closeSync, createReadStream, openSync, writeSync } from "node:fs";
import type { Running } from "../harness/process.ts";
import type { Better } from "../harness/result.ts";
import { abHead, curlGet, curlPut, wrkGet } from "./load.ts";
import { manifestType, pushImage, startUpload } from "./push.ts";
import { accessTo } from "./tokens.ts";

const bigBytes = 1024 ** 3;
const repository = "library/bench";

export interface Work {
  readonly name: string;
  /** Maps each measurement's unit to whether more or less is better. */
  readonly figures: Record<string, Better>;
  /** The target ratios relative to distribution, by unit. */
  readonly targets?: Record<string, number>;
  /** Ends the warm-up early, for a workload that would fill the disk. */
  readonly warmUpRoundsMax?: number;
  round(server: Running, round: number): Promise<Record<string, number>>;
}

export function manifestWork(method: "GET" | "HEAD", directory: string, suffix = ""): Work {
  return {
    name: `manifest ${method} by tag, 64 connections${suffix}`,
    figures: { "req/s": "more", "CPU ms/req": "less" },
    targets: { "req/s": 5 },
    round: async (server) => {
      const sent = { Accept: manifestType, ...(await accessTo(server, repository)) };
      const url = `${server.url}/v2/${repository}/manifests/v1`;
      const before = server.cpuSeconds();
      const { perSecond, count } =
        method === "GET"
          ? await wrkGet(url, { headers: sent, seconds: server.loadSeconds ?? 4, directory })
          : await abHead(url, sent, 12_000);
      const cpuMs = ((server.cpuSeconds() - before) * 1000) / count;
      return { "req/s": perSecond, "CPU ms/req": cpuMs };
    },
  };
}

export function putWork(file: string): Work {
  return {
    name: "blob PUT 1 GiB, monolithic",
    figures: { "MB/s": "more", "CPU s/GiB": "less" },
    targets: { "MB/s": 2.5 },
    round: async (server, round) => {
      const headers = await accessTo(server, repository);
      const digest = await writeBig(file, `${round} ${server.name}`);
      const location = await startUpload(server, digest, repository, headers);
      const before = server.cpuSeconds();
      const seconds = await curlPut(location, file, headers);
      return { "MB/s": bigBytes / 1e6 / seconds, "CPU s/GiB": server.cpuSeconds() - before };
    },
  };
}

/** Reads what the push left in the page cache from there, and the rest from disk. */
export function firstGetWork(file: string): Work {
  return {
    name: "blob GET 1 GiB, the first after its push",
    figures: { "MB/s": "more", "CPU s/GiB": "less" },
    round: async (server, round) => {
      const headers = await accessTo(server, repository);
      const digest = await writeBig(file, `first ${round} ${server.name}`);
      await curlPut(await startUpload(server, digest, repository, headers), file, headers);
      const before = server.cpuSeconds();
      const seconds = await curlGet(`${server.url}/v2/${repository}/blobs/${digest}`, headers);
      return { "MB/s": bigBytes / 1e6 / seconds, "CPU s/GiB": server.cpuSeconds() - before };
    },
  };
}

export function getWork(file: string): Work {
  const digests = new Map<string, string>();
  return {
    name: "blob GET 1 GiB, one client",
    figures: { "MB/s": "more", "CPU s/GiB": "less" },
    targets: { "MB/s": 0.8 },
    round: async (server) => {
      const headers = await accessTo(server, repository);
      const known = digests.get(server.name);
      const digest = known ?? (await pushBig(server, file));
      digests.set(server.name, digest);
      const before = server.cpuSeconds();
      const seconds = await curlGet(`${server.url}/v2/${repository}/blobs/${digest}`, headers);
      return { "MB/s": bigBytes / 1e6 / seconds, "CPU s/GiB": server.cpuSeconds() - before };
    },
  };
}

async function pushBig(server: Running, file: string): Promise<string> {
  const headers = await accessTo(server, repository);
  const digest = await writeBig(file, `get ${server.name}`);
  await curlPut(await startUpload(server, digest, repository, headers), file, headers);
  await curlGet(`${server.url}/v2/${repository}/blobs/${digest}`, headers);
  return digest;
}

/** Writes 1 GiB that differs for each `mark`, and returns its digest. */
async function writeBig(file: string, mark: string): Promise<string> {
  const block = Buffer.alloc(1 << 20);
  for (let i = 0; i < block.length; i += 4) block.writeUInt32LE((i * 2654435761) >>> 0, i);
  const handle = openSync(file, "w");
  for (let index = 0; index < bigBytes / block.length; index += 1) {
    block.write(`${mark} ${index} `);
    writeSync(handle, block);
  }
  closeSync(handle);
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(file, { highWaterMark: 1 << 20 })) hash.update(chunk);
  return `sha256:${hash.digest("hex")}`;
}

/** Pushes one small image to each server. */
export async function prepare(servers: readonly Running[]): Promise<void> {
  for (const server of servers) {
    await pushImage(server, repository, "v1", await accessTo(server, repository));
  }
}
