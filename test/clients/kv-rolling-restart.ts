// A rolling restart as the guide has it, by the commands of an operator, under a client that writes.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import type { Bench, Check } from "./client.ts";
import {
  clusterCommand,
  type StartedCluster,
  startCluster,
  storeProcesses,
  storesOf,
} from "./kv-store.ts";

const pauseMs = 50;
const backMsMax = 60_000;

export async function prepareRollingRestart(bench: Bench): Promise<readonly Check[]> {
  const cluster = await startCluster(3, bench);
  const atStart = await storesOf(cluster);
  return [
    {
      name: "finds the first region on all stores when the cluster says that it is ready",
      run: async () =>
        assert.deepEqual(
          atStart.map(({ regions }) => regions),
          [1, 1, 1],
        ),
    },
    {
      name: "restarts each store in turn, and a client sees no error",
      run: () =>
        whileWriting(cluster, async () => {
          for (const store of atStart) await restart(cluster, store);
        }),
    },
  ];
}

/** `kv cluster up` starts it again. */
async function restart(
  cluster: StartedCluster,
  { address, id }: { readonly address: string; readonly id: number },
): Promise<void> {
  await clusterCommand(cluster, "evict", `${id}`);
  assert.ok((await storesOf(cluster)).find((store) => store.id === id)?.evicted);
  const [before = assert.fail(`store ${id} has no process`)] = storeProcesses(cluster, address);
  process.kill(before, "SIGTERM");
  const isBack = async () => {
    if (storeProcesses(cluster, address).includes(before)) return false;
    return (await fetch(`http://${address}/readyz`).catch(() => null))?.ok === true;
  };
  for (const endMs = Date.now() + backMsMax; !(await isBack()); await sleep(10 * pauseMs)) {
    assert.ok(Date.now() < endMs, `store ${id} is not back`);
  }
  await clusterCommand(cluster, "unevict", `${id}`);
}

async function whileWriting({ pd }: StartedCluster, work: () => Promise<void>): Promise<void> {
  const env = createNodeEnv({ service: "writer", log: { level: "error", format: "json" } });
  const options = { endpoints: [pd], keyspace: "DEFAULT" };
  const client = await openClient(env, { transport: createGrpcTransport() }, options);
  let isOver = false;
  const write = async (): Promise<void> => {
    let count = 0;
    for (; !isOver; count += 1) {
      await client.raw.put(`key/${count}`, `${count}`);
      await sleep(pauseMs);
    }
    while (count-- > 0) assert.equal(String(await client.raw.get(`key/${count}`)), `${count}`);
  };
  const working = work().finally(() => {
    isOver = true;
  });
  await Promise.all([write(), working]).finally(() => client.close());
}
