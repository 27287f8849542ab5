// Benchmarks the tag list and the catalog. A writer keeps adding names and the requests vary, so
// that no server can use a cached response. `last` always names an existing entry, because zot
// requires that.

import { createHash } from "node:crypto";
import type { Running } from "../harness/process.ts";
import { wrkPaths } from "./load.ts";
import { pushImage } from "./push.ts";
import { accessTo } from "./tokens.ts";
import type { Work } from "./works.ts";

/** The tag counts of two repositories. distribution 2.8 always returns all tags. */
const tagsCounts = [1_000, 100] as const;
const tagsTargets = { 1000: 2, 100: 5 } as const;
const repositoriesCount = 1_000;
/** The names that the writer adds per second during a measurement. */
const addedPerSecond = 3;

const secondsOf = (server: Running) => server.loadSeconds ?? 4;

function tagsRepository(count: number): string {
  return `library/bench-tags-${count}`;
}

export async function prepareTags(servers: readonly Running[]): Promise<void> {
  for (const server of servers) {
    for (const count of tagsCounts) {
      const name = tagsRepository(count);
      const image = await pushImage(server, name, "v0000", await accessTo(server, name));
      for (let index = 1; index < count; index += 1) await image.tag(numbered("v", index));
    }
  }
}

/** A repository with many tags, and many repositories with one. */
export async function prepareLists(servers: readonly Running[]): Promise<void> {
  await prepareTags(servers);
  for (const server of servers) {
    for (let index = 0; index < repositoriesCount; index += 1) {
      const name = `library/${numbered("bench-", index)}`;
      await pushImage(server, name, "v1", await accessTo(server, name));
    }
    console.error(`lists: ${server.name} has its tags and repositories`);
  }
}

export function tagsWorks(directory: string): Work[] {
  return tagsCounts.map((entries) => ({
    name: `tags/list of ${entries}, 64 connections, during writes`,
    figures: { "req/s": "more", "CPU ms/req": "less" },
    targets: { "req/s": tagsTargets[entries] },
    round: async (server, round) => {
      const repository = tagsRepository(entries);
      const paths = Array.from({ length: 100 }, (_, index) => {
        const last = numbered("v", index % 2);
        return `/v2/${repository}/tags/list?n=${entries + index}&last=${last}`;
      });
      const headers = await accessTo(server, repository);
      const add = (count: number) => pushImage(server, repository, `x${round}-${count}`, headers);
      return measure(server, { paths, directory, headers, add });
    },
  }));
}

export function catalogWork(directory: string): Work {
  return {
    name: "catalog of 1,000, 64 connections, during writes",
    figures: { "req/s": "more", "CPU ms/req": "less" },
    targets: { "req/s": 20 },
    round: async (server, round) => {
      const paths = Array.from({ length: 20 }, (_, index) => {
        const last = `library/${numbered("bench-", index % 5)}`;
        return `/v2/_catalog?n=1000&last=${last}`;
      });
      const add = (count: number) =>
        pushImage(server, `library/x-${hashOf(`${round} ${count}`)}`, "v1");
      return measure(server, { paths, directory, headers: {}, add });
    },
  };
}

interface Listing {
  readonly paths: readonly string[];
  readonly directory: string;
  readonly headers: Record<string, string>;
  /** Adds one more name. */
  readonly add: (count: number) => Promise<unknown>;
}

async function measure(server: Running, listing: Listing): Promise<Record<string, number>> {
  let isOver = false;
  let failed = 0;
  const writing = (async () => {
    for (let count = 0; !isOver; count += 1) {
      // A server may be too busy with readers to serve the writer. Such failures are reported.
      await listing.add(count).catch(() => {
        failed += 1;
      });
      await new Promise((resolve) => setTimeout(resolve, 1000 / addedPerSecond));
    }
  })();
  const before = server.cpuSeconds();
  const options = {
    seconds: secondsOf(server),
    headers: listing.headers,
    directory: listing.directory,
  };
  const { perSecond, count } = await wrkPaths(server.url, listing.paths, options);
  const cpuMs = ((server.cpuSeconds() - before) * 1000) / count;
  isOver = true;
  await writing;
  if (failed > 0) console.error(`lists: ${failed} pushes to ${server.name} failed meanwhile`);
  return { "req/s": perSecond, "CPU ms/req": cpuMs };
}

function numbered(prefix: string, index: number): string {
  return `${prefix}${String(index).padStart(4, "0")}`;
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}
