// Runs the operator guide's procedures: a rolling restart while a client writes, and diagnosing a
// cluster that has lost its majority.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import { expectRefusal, run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench, Check } from "../client.ts";
import { sampanProgram } from "../registry/registry-under-test.ts";
import {
  clusterCommand,
  type StartedCluster,
  startCluster,
  storeProcesses,
  storesOf,
} from "./store.ts";

const pauseMs = 50;
const polling = { timeoutMs: 60_000, pollMs: 500 };

export async function prepareOperator(bench: Bench): Promise<readonly Check[]> {
  const cluster = await startCluster(3, bench);
  const atStart = await storesOf(cluster);
  return [
    {
      name: "finds the first region on all stores when the cluster reports ready",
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
    {
      name: "sees a lost majority reported, and writes again when it is back",
      run: () => loseMajority(cluster),
    },
  ];
}

/** Pauses two of the three stores. Killed stores would be restarted. */
async function loseMajority(cluster: StartedCluster): Promise<void> {
  const put = [sampanProgram(), "kv", "put", "a", "1", "--keyspace", "DEFAULT", "--pd", cluster.pd];
  const isLost = async () => /no majority/.test(await clusterCommand(cluster, "status"));
  assert.equal(await isLost(), false);
  const hanging = storeProcesses(cluster).slice(1);
  for (const pid of hanging) process.kill(pid, "SIGSTOP");
  try {
    await expectRefusal(process.execPath, put, { says: /sampan kv cluster status/ });
    await waitFor("the status to report the lost majority", isLost, polling);
    const silent = (await storesOf(cluster)).find(({ state }) => state === "Disconnected");
    await clusterCommand(cluster, "remove", `${silent?.id}`);
    assert.ok(await isLost(), "a disconnected store that is being removed counts as reachable");
    await clusterCommand(cluster, "keep", `${silent?.id}`);
  } finally {
    for (const pid of hanging) process.kill(pid, "SIGCONT");
  }
  await waitFor("a majority", async () => !(await isLost()), polling);
  await run(process.execPath, put);
}

/** Stops the store, which `kv cluster up` then restarts. */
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
  await waitFor(`store ${id} to return`, isBack, polling);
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
