// Checks that the stores of a cluster agree on its kind of keys, and on where regions may start.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvClient } from "../../client/client.ts";
import {
  first,
  type ReplicatedCluster,
  withReplicatedCluster,
} from "../../client/testing/replicated-cluster.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { page } from "../../pd/testing/page.ts";
import { putStoreRecord } from "../store-records.ts";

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

test("unencoded keys of operators, rules and label rules cannot end transactions", () =>
  play(async ({ pd }, client) => {
    assert.ok(pd);
    const range = { start_key: "6d", end_key: "" };
    const labels = [{ key: "schedule", value: "deny" }];
    const bodies = {
      operators: { name: "split-region", region_id: first.id, policy: "usekey", keys: ["6d"] },
      "config/rule": { group_id: "a", id: "a", role: "voter", count: 3, ...range },
      "config/region-label/rule": { id: "a", labels, rule_type: "key-range", data: [range] },
    };
    assert.match(
      JSON.stringify(await page(pd, "POST operators", bodies.operators)),
      /400.*is empty/,
    );
    await commit(client, "a");
    for (const [path, body] of Object.entries(bodies)) {
      assert.match(
        JSON.stringify(await page(pd, `POST ${path}`, body)),
        /400.*6d is not in the memcomparable/,
      );
    }
  }));
