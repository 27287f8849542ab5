// Stores measure their regions, and PD reports and acts on the figures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { loadWindowMs } from "../core/index.ts";
import { page } from "../pd/testing/page.ts";
import type { KvClient } from "./client.ts";
import { withReplicatedCluster } from "./testing/replicated-cluster.ts";

interface Setup {
  readonly raw: KvClient["raw"];
  readonly sleep: (ms: number) => Promise<void>;
  /** Repeats a request about 100 times a second, until the time has passed. */
  readonly load: (forMs: number, request: (at: number) => Promise<unknown>) => Promise<void>;
  readonly ask: (request: string, json?: object) => Promise<ReturnType<typeof Object>>;
}

const keyOf = (at: number) => `key-${`${at}`.padStart(6, "0")}`;

/** With values of this size, 100 requests a second are enough work for a split. */
const heavyBytes = 330_000;

function withData(body: (setup: Setup) => Promise<void>, valueBytes = 20_000): Promise<void> {
  return withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    const pd = cluster.pd ?? assert.fail();
    const ask = async (request: string, json?: object) =>
      Object((await page(pd, request, json))[1]);
    await ask("POST config/rule", { group_id: "pd", id: "default", role: "voter", count: 3 });
    const stop = new AbortController();
    const running = pd.run(stop.signal);
    const client = await cluster.connect();
    for (let at = 0; at < 100; at++) await client.raw.put(keyOf(at), "x".repeat(valueBytes));
    const load: Setup["load"] = async (forMs, request) => {
      const requests: Promise<unknown>[] = [];
      for (let at = 0; at < forMs / 10; at++) {
        requests.push(request(at));
        await clock.sleep(10);
      }
      await Promise.all(requests);
    };
    await body({ raw: client.raw, sleep: (ms) => clock.sleep(ms), load, ask });
    stop.abort();
    await running;
    await client.close();
  });
}

test("a region's size, keys and flow reach PD, and an operator splits it in the middle", () =>
  withData(async ({ ask, raw, sleep }) => {
    await raw.get(keyOf(1));
    await sleep(loadWindowMs);
    const [region] = (await ask("GET regions/size")).regions;
    assert.equal(region.approximate_size, 2);
    assert.ok(Math.abs(region.approximate_keys - 100) <= 1, "a scan may miss a write in flight");
    assert.deepEqual([region.written_keys, region.read_keys, region.read_bytes], [100, 1, 20_010]);
    assert.equal(Object.keys((await ask("GET hotspot/regions/write")).as_peer).length, 3);
    assert.equal((await ask("GET store/1")).status.region_size, 2);

    await ask("POST operators", { name: "split-region", region_id: region.id, policy: "scan" });
    await sleep(2 * loadWindowMs);
    const { regions } = await ask("GET regions");
    assert.deepEqual(
      regions.map((each: typeof region) => each.approximate_keys),
      [50, 50],
    );
    assert.deepEqual(
      regions.map((each: typeof region) => each.written_bytes),
      [0, 0],
    );
  }));

test("deleted ranges and keys reach PD's sizes within seconds", () =>
  withData(async ({ ask, raw, sleep }) => {
    const keysSoon = async () => {
      await sleep(4_000);
      return (await ask("GET regions")).regions[0].approximate_keys;
    };
    await sleep(loadWindowMs);
    await raw.deleteRange({ start: keyOf(0), end: keyOf(40) });
    assert.equal(await keysSoon(), 60);
    await raw.batchDelete(Array.from({ length: 20 }, (_, at) => keyOf(40 + at)));
    assert.equal(await keysSoon(), 40);
  }));

test("a hot region is split where its requests divide, and the halves get different leaders", () =>
  withData(async ({ ask, load, raw }) => {
    let left = null;
    let right = null;
    // The load is expensive, so it ends as soon as the leaders differ.
    for (let forMs = 0; forMs < 60_000; forMs += 2_000) {
      await load(2_000, (at) => raw.get(keyOf(80 + (at % 20))));
      [left, right] = (await ask("GET regions")).regions;
      if (right?.leader?.store_id && right.leader.store_id !== left.leader.store_id) break;
    }
    assert.match(Buffer.from(left.end_key, "hex").toString(), /^key-0000(8[5-9]|9[0-5])$/);
    assert.notEqual(left.leader.store_id, right.leader.store_id);
  }, heavyBytes));
