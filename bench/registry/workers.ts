// One registry with one worker and one with two, each on its own PostgreSQL database, and the
// workloads that compare them. Blobs are in files. The second worker gains nothing without a core
// of its own, beside those of PostgreSQL and the load generator. Pushes show the cost of relaying them
// to the main process.

import { join } from "node:path";
import { postgresMissing, startPostgres } from "@sampan/kv/postgres/testing";
import { createSampan } from "../contenders/sampan.ts";
import type { Running } from "../harness/process.ts";
import { BenchRefusal } from "../harness/result.ts";
import { pushImage } from "./push.ts";
import { repository } from "./stores.ts";

/** Calls `measure` with the registries. The one with one worker is first. */
export async function withEachWorkerCount<Value>(
  directory: string,
  measure: (registries: Running[]) => Promise<Value>,
): Promise<Value> {
  const missing = postgresMissing();
  if (missing !== false) throw new BenchRefusal(`workers need PostgreSQL: ${missing}`);
  const postgres = await startPostgres({ settings: { fsync: "on", shared_buffers: "128MB" } });
  const registries: Running[] = [];
  try {
    for (const [workers, name] of Object.entries({ 1: "one worker", 2: "two workers" })) {
      const registry = await createSampan("none", {
        SAMPAN_STORE: await postgres.createDatabase(),
        SAMPAN_SUPERNODE_LISTEN: "off",
        SAMPAN_WORKERS: workers,
      }).start(join(directory, name));
      registries.push({ ...registry, name });
      await pushImage(registry, repository, "v1");
    }
    return await measure(registries);
  } finally {
    await Promise.all(registries.map((registry) => registry.stop()));
    await postgres.close();
  }
}
