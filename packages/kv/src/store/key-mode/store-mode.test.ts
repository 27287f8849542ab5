// Checks that the stores of a cluster agree on its kind of keys, and on where regions may start.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvClient } from "../../client/client.ts";
import {
  first,
  type ReplicatedCluster,
  withReplicatedCluster,
} from "../../client/testing/replicated-cluster.ts";
import { encodeRegionKey, timestampMax } from "../../core/index.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { FailingNode } from "../../multiraft/testing/failing-node.ts";
import { page } from "../../pd/testing/page.ts";
import { createStore, initReplicatedStore } from "../store.ts";
import { putStoreRecord } from "../store-records.ts";
import { collectVersions } from "../transactional/collect-versions.ts";
import { allRows } from "./sample-rows.ts";
import { hasStrayRows } from "./stray-rows.ts";

async function commit(client: KvClient, key: string): Promise<void> {
  const transaction = await client.begin();
  transaction.put(key, "1");
  await transaction.commit();
}

function play(
  body: (cluster: ReplicatedCluster, client: KvClient) => Promise<void>,
): Promise<void> {
  return withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const client = await cluster.connect();
    await body(cluster, client);
    await client.close();
  });
}

test("raw rows in any family are recognized, also by a store that took them for transactions", () =>
  play(async (cluster, client) => {
    for (const { id, node } of cluster.stores) {
      const batch = createWriteBatch();
      for (const family of ["default", "lock", "write"] as const) {
        batch.put(family, Buffer.from("zkey"), Buffer.from("tea"));
      }
      putStoreRecord(batch, { id, apiVersion: "v1", mode: "transactional" });
      await node.data.write(batch, { sync: true });
    }
    await Promise.all(cluster.stores.map((store) => cluster.losePower(store, 10)));
    await assert.rejects(commit(client, "a"), /keeps raw data/);
    assert.equal(`${await client.raw.get("key")}`, "tea");
  }));

test("reads decide nothing, and an emptied cluster takes the other kind", () =>
  play(async (_, client) => {
    assert.equal(await (await client.begin()).get("a"), null);
    await client.raw.put("a", "1");
    await assert.rejects(commit(client, "a"), /keeps raw data/);
    await client.raw.delete("a");
    await commit(client, "a");
    await assert.rejects(client.raw.scan({})[Symbol.asyncIterator]().next(), {
      code: "refused",
      message: /keeps transactional data/,
    });
  }));

for (const isRaw of [true, false]) {
  test(`an empty cluster's unencoded split ${isRaw ? "stays for raw keys" : "is undone"}`, () =>
    play(async ({ pd, world }, client) => {
      assert.ok(pd);
      const split = { name: "split-region", region_id: first.id, policy: "usekey", keys: ["6d"] };
      const stop = new AbortController();
      const scheduling = pd.run(stop.signal);
      const countAfter = async (ms: number) => {
        await world.env.clock.sleep(ms);
        return Object((await page(pd, "GET regions"))[1]).count;
      };
      assert.equal((await page(pd, "POST operators", split))[0], 200);
      assert.equal(await countAfter(5_000), 2);
      if (isRaw) await client.raw.put("a", "1");
      assert.equal(await countAfter(15_000), isRaw ? 2 : 1);
      if (!isRaw) await commit(client, "a");
      stop.abort();
      await scheduling;
    }));
}

test("unencoded keys of operators and rules cannot end transactions", () =>
  play(async ({ pd }, client) => {
    assert.ok(pd);
    const range = { start_key: "6d", end_key: "" };
    const labels = [{ key: "schedule", value: "deny" }];
    const bodies = {
      operators: { name: "split-region", region_id: first.id, policy: "usekey", keys: ["6d"] },
      "config/rule": { group_id: "a", id: "a", role: "voter", count: 3, ...range },
    };
    await commit(client, "a");
    await assert.rejects(client.regions("raw").split(["m"]), { code: "refused" });
    for (const [path, body] of Object.entries(bodies)) {
      assert.match(
        JSON.stringify(await page(pd, `POST ${path}`, body)),
        /400.*6d is not in the memcomparable/,
      );
    }
    // Neither of these splits a region.
    const label = { id: "a", labels, rule_type: "key-range", data: [range] };
    assert.equal((await page(pd, "POST config/region-label/rule", label))[0], 200);
    const meta = { ...bodies["config/rule"], group_id: "TiDB_META" };
    assert.equal((await page(pd, "POST config/rule", meta))[0], 200);
  }));

for (const [kind, rawKeys] of [
  ["transactional", ["x"]],
  ["raw", ["x", "y", "z"]],
] as const) {
  test(`a mostly ${kind} cluster serves both kinds, also after GC, until the strays are deleted`, () =>
    play(async (cluster, client) => {
      const { env } = cluster.world;
      await commit(client, "a");
      await env.clock.sleep(5_000);
      for (const { id, node } of cluster.stores) {
        const batch = createWriteBatch();
        for (const key of rawKeys) batch.put("default", Buffer.from(`z${key}`), Buffer.from("tea"));
        putStoreRecord(batch, { id, apiVersion: "v1", mode: "raw" });
        await node.data.write(batch, { sync: true });
        const options = { safePoint: timestampMax, signal: null };
        await collectVersions({ env, engine: node.data, pauseMs: 0 }, allRows, options);
      }
      await Promise.all(cluster.stores.map((store) => cluster.losePower(store, 10)));
      await env.clock.sleep(5_000);
      assert.deepEqual(await client.keyKinds(), { mode: kind, isMixed: true });
      assert.equal(`${await client.raw.get("x")}`, "tea");
      assert.equal(`${await (await client.begin()).get("a")}`, "1");

      if (kind === "transactional") await client.raw.delete("x");
      else {
        const batch = createWriteBatch();
        batch.deleteRange("write", allRows.lower, allRows.upper);
        for (const { node } of cluster.stores) await node.data.write(batch, { sync: true });
      }
      await env.clock.sleep(10_000);
      const stray = kind === "raw" ? commit(client, "b") : client.raw.put("x", "1");
      await assert.rejects(stray, new RegExp(`keeps ${kind} data`));
    }));
}

test("a stray row is found behind any number of others", () =>
  play(async ({ world: { env } }) => {
    const engine = createMemoryEngine(env, {});
    const batch = createWriteBatch();
    for (let n = 0; n < 2_000; n++) {
      const key = encodeRegionKey("memcomparable", Buffer.from(`${n}`));
      batch.put("default", Buffer.concat([Buffer.from("z"), key, Buffer.alloc(8)]), Buffer.of(1));
    }
    batch.put("default", Buffer.from("zx"), Buffer.of(1));
    await engine.write(batch, { sync: true });
    const pace = { clock: env.clock, signal: new AbortController().signal };
    assert.equal(await hasStrayRows(engine, "transactional", null), false);
    assert.equal(await hasStrayRows(engine, "transactional", pace), true);
  }));

test("a new store with another API version than its cluster does not start", () =>
  play(async ({ pd, world }) => {
    assert.ok(pd);
    const { data, life, logs } = new FailingNode(world, "new");
    await initReplicatedStore(data, { id: 9, apiVersion: "v2" }, null);
    const replication = { logs, ask: async () => null, send: () => undefined };
    await assert.rejects(
      createStore(life.env, { engine: data, placement: pd, replication }, { apiVersion: "v2" }),
      { code: "api-version", message: /start this store with --api-version v1/ },
    );
  }));
