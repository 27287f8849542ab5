// One registry on each kind of metadata store, and the workloads that compare them. All of them
// keep their blobs in files, so that only the metadata store differs. All processes share one
// machine, so a shared store has less CPU time than on its own machines, but no network delay.

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { postgresMissing, startPostgres } from "@sampan/kv/postgres/testing";
import { createSampan } from "../contenders/sampan.ts";
import { createSampanKvCluster } from "../contenders/sampan-kv-cluster.ts";
import type { Running } from "../harness/process.ts";
import { percentileOf } from "../harness/steady-load.ts";
import { wrkGet } from "./load.ts";
import { manifestType, pushImage } from "./push.ts";
import { type Client, createClient, eachAtOnce } from "./requests.ts";
import { pushSmallImage, smallImage } from "./small-images.ts";
import type { Work } from "./works.ts";

export const repository = "library/bench";
const pushersCount = 16;
const warmUpSeconds = 1;
const measuredSeconds = 3;
const figures = { "/s": "more", "ms, p50": "less", "ms, p99": "less" } as const;

/** Calls `measure` with the registries. The one on the embedded store is first. */
export async function withRegistryOnEachStore<Value>(
  directory: string,
  measure: (registries: Running[]) => Promise<Value>,
): Promise<Value> {
  const registries: Running[] = [];
  const closers: (() => Promise<void>)[] = [];
  const add = async (name: string, store: string): Promise<void> => {
    const contender = createSampan("none", { SAMPAN_STORE: store, SAMPAN_SUPERNODE_LISTEN: "off" });
    const registry = await contender.start(join(directory, `registry ${registries.length}`));
    closers.push(registry.stop);
    await pushImage(registry, repository, "v1");
    registries.push({ ...registry, name });
  };
  try {
    await add("embedded", "embedded");
    const missing = postgresMissing();
    if (missing === false) {
      // These are PostgreSQL's defaults. Every store must sync a commit before it acknowledges it.
      const postgres = await startPostgres({ settings: { fsync: "on", shared_buffers: "128MB" } });
      closers.push(postgres.close);
      await add("on PostgreSQL", await postgres.createDatabase());
    } else console.error(`the registry on PostgreSQL is left out: ${missing}`);
    const cluster = await createSampanKvCluster("transactional").start(directory);
    closers.push(cluster.stop);
    await add("on a KV cluster", `tikv://${new URL(cluster.url).host}`);
    return await measure(registries);
  } finally {
    for (const close of closers.reverse()) await close();
  }
}

/** `prefix` begins the name of each workload. */
export function storeWorks(directory: string, prefix: string): Work[] {
  const base = smallImage("base");
  const parsed = JSON.parse(base.manifest.toString()) as object;
  return [
    {
      name: `${prefix}: manifest GET by tag, 64 connections`,
      figures,
      round: async (server) => {
        const url = `${server.url}/v2/${repository}/manifests/v1`;
        const load = { headers: { Accept: manifestType }, directory };
        await wrkGet(url, { ...load, seconds: warmUpSeconds });
        const seen = await wrkGet(url, { ...load, seconds: measuredSeconds });
        return { "/s": seen.perSecond, "ms, p50": seen.p50Ms, "ms, p99": seen.p99Ms };
      },
    },
    pushWork(`${prefix}: manifest PUT with a new tag`, async (client, name, mark, isFirst) => {
      const manifest = Buffer.from(JSON.stringify({ ...parsed, annotations: { mark } }));
      await pushSmallImage(client, name, [mark], { blobs: isFirst ? base.blobs : [], manifest });
    }),
    pushWork(`${prefix}: push of two small blobs and a manifest`, (client, name, mark) =>
      pushSmallImage(client, name, [mark], smallImage(`${name} ${mark}`)),
    ),
  ];
}

/** `mark` is a new tag. `isFirst` is true for a client's first push, which is not measured. */
type Push = (client: Client, repository: string, mark: string, isFirst: boolean) => Promise<void>;

/** Each client pushes to its own repository of one project, as fast as the registry responds. */
function pushWork(name: string, push: Push): Work {
  return {
    name: `${name}, ${pushersCount} clients`,
    figures,
    round: async (server) => {
      const client = createClient(server.url, pushersCount);
      const pushFor = async (seconds: number, isWarmUp: boolean) => {
        const startMs = performance.now();
        const latencies: number[] = [];
        await eachAtOnce(pushersCount, pushersCount, async (index) => {
          for (let count = 0; performance.now() < startMs + seconds * 1000; count += 1) {
            const beforeMs = performance.now();
            await push(client, `${repository}-${index}`, randomUUID(), isWarmUp && count === 0);
            latencies.push(performance.now() - beforeMs);
          }
        });
        return {
          "/s": (latencies.length * 1000) / (performance.now() - startMs),
          "ms, p50": percentileOf(latencies, 50),
          "ms, p99": percentileOf(latencies, 99),
        };
      };
      try {
        await pushFor(warmUpSeconds, true);
        return await pushFor(measuredSeconds, false);
      } finally {
        client.close();
      }
    },
  };
}
