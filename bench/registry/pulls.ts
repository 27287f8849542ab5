// Measures the throughput and peak memory of many concurrent pulls of 10 MiB blobs.

import type { Running } from "../harness/process.ts";
import { wrkPaths } from "./load.ts";
import { digestOf, putBlob } from "./push.ts";
import { accessTo } from "./tokens.ts";
import type { Work } from "./works.ts";

const blobBytes = 10 * 1024 * 1024;
const blobsCount = 64;
const secondsPerRound = 5;
const repository = "library/bench-pulls";

/** Pushes one blob per concurrent client, the same blobs to every server. */
export async function prepareManyGets(servers: readonly Running[]): Promise<void> {
  for (const server of servers) {
    const headers = await accessTo(server, repository);
    for (let index = 0; index < blobsCount; index += 1) {
      await putBlob(server, blobOf(index), repository, headers);
    }
  }
}

function blobOf(index: number): Buffer {
  const bytes = Buffer.alloc(blobBytes);
  for (let at = 0; at < bytes.length; at += 4) {
    bytes.writeUInt32LE(((at + index) * 2_654_435_761) >>> 0, at);
  }
  return bytes;
}

function blobPaths(count: number): string[] {
  return Array.from({ length: count }, (_, index) => {
    return `/v2/${repository}/blobs/${digestOf(blobOf(index))}`;
  });
}

export function manyGetsWork(directory: string): Work {
  const paths = blobPaths(16);
  return {
    name: "blob GET 10 MiB, 16 clients at once",
    figures: { "MB/s": "more", "CPU s/GiB": "less" },
    targets: { "MB/s": 0.8 },
    round: async (server) => {
      const headers = await accessTo(server, repository);
      const seconds = server.loadSeconds ?? secondsPerRound;
      const before = server.cpuSeconds();
      const load = { connections: 16, seconds, headers, directory };
      const { perSecond, count } = await wrkPaths(server.url, paths, load);
      const gibibytes = (count * blobBytes) / 1024 ** 3;
      return {
        "MB/s": (perSecond * blobBytes) / 1e6,
        "CPU s/GiB": (server.cpuSeconds() - before) / gibibytes,
      };
    },
  };
}

/** Uses the kernel's peak RSS, which is reset before each round. */
export function memoryWork(directory: string): Work {
  const paths = blobPaths(blobsCount);
  return {
    name: "blob GET 10 MiB, 64 clients at once",
    figures: { "MB, peak memory": "less", "MB/s": "more" },
    targets: { "MB, peak memory": 1 },
    round: async (server) => {
      const headers = await accessTo(server, repository);
      const seconds = server.loadSeconds ?? secondsPerRound;
      server.startRecentPeak();
      const load = { connections: blobsCount, seconds, headers, directory };
      const { perSecond } = await wrkPaths(server.url, paths, load);
      return {
        "MB, peak memory": server.memory().recent,
        "MB/s": (perSecond * blobBytes) / 1e6,
      };
    },
  };
}
