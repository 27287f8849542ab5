// The client's guarantees under region splits, competing or dead lock holders, and outages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type KvClient, openClient } from "./client.ts";
import { type SimulatedCluster, withSimulatedCluster } from "./testing/simulated-cluster.ts";
import { TransactionError, type TransactionErrorCode } from "./txn/transaction-error.ts";

const hasCode = (code: TransactionErrorCode) => (error: unknown) => {
  assert.ok(error instanceof TransactionError, String(error));
  assert.equal(error.code, code);
  return true;
};

async function put(client: KvClient, pairs: Readonly<Record<string, string>>): Promise<void> {
  const transaction = await client.begin();
  for (const [key, value] of Object.entries(pairs)) transaction.put(key, value);
  await transaction.commit();
}

async function get(client: KvClient, key: string): Promise<string | null> {
  const value = await (await client.begin()).get(key);
  return value === null ? null : String(value);
}

/** Returns the virtual milliseconds that `work` takes. */
async function elapsed({ world }: SimulatedCluster, work: () => Promise<unknown>): Promise<number> {
  const startMs = world.nowMs();
  await work();
  return world.nowMs() - startMs;
}

for (const keyspace of [undefined, "DEFAULT"]) {
  const face = keyspace === undefined ? {} : { keyspace };
  const where = keyspace === undefined ? "API V1" : "a keyspace";
  test(`client: raw keys are ordered across regions (${where})`, () =>
    withSimulatedCluster(face, async ({ client }) => {
      const { raw } = client;
      const names = Array.from({ length: 700 }, (_, index) => `k${1_000 + index}`);
      await raw.batchPut(names.map((name) => [name, name] as const));
      await client.regions("raw").split(["k1100", "k1101", "k1650"]);
      assert.equal((await client.regions("raw").list()).length, 4);
      const scanned = async (reverse: boolean) => {
        const found: string[] = [];
        for await (const { key } of raw.scan({ prefix: "k1" }, { reverse, pageEntries: 90 })) {
          found.push(String(key));
        }
        return found;
      };
      assert.deepEqual(await scanned(false), names);
      assert.deepEqual(await scanned(true), names.toReversed());
      const some = ["k1650", "none", "k1000", "k1650"];
      const values = await raw.batchGet(some);
      assert.deepEqual(
        values.map((value) => value && String(value)),
        ["k1650", null, "k1000", "k1650"],
      );
      assert.equal((await raw.checksum({})).entries, 700n);
      await raw.deleteRange({ start: "k1050", end: "k1660" });
      await raw.batchDelete(["k1000", "k1699"]);
      assert.equal((await scanned(false)).length, 88);
    }));
}

test("client: one of two concurrent swaps wins, and the other gets the current value", () =>
  withSimulatedCluster({ keyspace: "DEFAULT" }, async ({ client: { raw } }) => {
    const swaps = ["a", "b"].map((value) => raw.compareAndSwap("k", { expected: null, value }));
    const [first, second] = await Promise.all(swaps);
    assert.deepEqual(first, { swapped: true });
    assert.deepEqual(second, { swapped: false, found: Buffer.from("a") });
    await raw.put("t", "1", { ttlSeconds: 90 });
    assert.deepEqual([await raw.getTtl("t"), await raw.getTtl("none")], [90, null]);
  }));

test("client: a commit whose response was lost is applied once and succeeds", () =>
  withSimulatedCluster({ borders: ["m"] }, async (cluster) => {
    const { client, world } = cluster;
    for (const pairs of [{ a: "1" }, { a: "2", z: "2" }]) {
      const committing = put(client, pairs);
      world.env.clock.timer(0, () => cluster.stop());
      world.env.clock.timer(2_000, () => void cluster.start());
      await committing;
      assert.equal(await get(client, "a"), pairs.a);
    }
  }));

test("client: a persisted commit without a response is undetermined", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client, engine } = cluster;
    await put(client, { a: "1" });
    const transaction = await client.begin();
    transaction.put("a", "2");
    const write = engine.write.bind(engine);
    engine.write = async (batch, options) => {
      await write(batch, options);
      cluster.stop();
    };
    await assert.rejects(transaction.commit(), hasCode("undetermined"));
    engine.write = write;
    await cluster.start();
    assert.equal(await get(client, "a"), "2");
  }));

test("client: a swap whose response is lost at the deadline is undetermined", () =>
  withSimulatedCluster({ keyspace: "DEFAULT" }, async (cluster) => {
    const { client, engine } = cluster;
    const write = engine.write.bind(engine);
    engine.write = async (batch, options) => {
      await write(batch, options);
      await cluster.pass(60_000);
      cluster.stop();
    };
    const swapping = client.raw.compareAndSwap("k", { expected: null, value: "1" });
    await assert.rejects(swapping, { code: "undetermined" });
    engine.write = write;
    await cluster.start();
    assert.equal(String(await client.raw.get("k")), "1");
  }));

test("client: a commit that never reached the cluster is known to have written nothing", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client } = cluster;
    const transaction = await client.begin();
    transaction.put("a", "1");
    cluster.stop();
    await assert.rejects(transaction.commit(), { code: "unavailable" });
    await cluster.start();
    assert.equal(await get(client, "a"), null);
  }));

test("client: a dead client's locks block no longer than their TTL", () =>
  withSimulatedCluster({ borders: ["m"] }, async (cluster) => {
    const { client, world } = cluster;
    await put(client, { a: "1", z: "1" });
    const process = world.process("dies");
    const dying = await (await cluster.connect(process)).begin({ pessimistic: true });
    await dying.lock(["a", "z"]);
    process.kill();
    assert.equal(await get(client, "z"), "1");
    const waitedMs = await elapsed(cluster, () => put(client, { a: "2", z: "2" }));
    assert.ok(waitedMs > 3_000 && waitedMs < 9_000, `${waitedMs} ms`);
    assert.equal(await get(client, "z"), "2");
  }));

test("client: a live transaction keeps its locks while it runs", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client } = cluster;
    await put(client, { n: "1" });
    const holder = await client.begin({ pessimistic: true });
    const balance = Number(await holder.getForUpdate("n"));
    const refused = assert.rejects(put(client, { n: "5" }), hasCode("conflict"));
    await cluster.pass(15_000);
    holder.put("n", String(balance + 1));
    await holder.commit();
    await refused;
    assert.equal(await get(client, "n"), "2");
  }));

test("client: a lock has its full TTL after the cluster was idle", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client } = cluster;
    await put(client, { n: "1" });
    await cluster.pass(60_000);
    const holder = await client.begin({ pessimistic: true });
    await holder.getForUpdate("n");
    const refused = assert.rejects(put(client, { n: "5" }), hasCode("conflict"));
    await cluster.pass(1_000);
    holder.put("n", "2");
    await holder.commit();
    await refused;
  }));

test("client: one of the transactions in a deadlock gets a deadlock error", () =>
  withSimulatedCluster({ borders: ["m"] }, async ({ client }) => {
    const left = await client.begin({ pessimistic: true });
    const right = await client.begin({ pessimistic: true });
    await left.lock(["a"]);
    await right.lock(["z"]);
    const endings = await Promise.allSettled(
      [
        { transaction: left, key: "z" },
        { transaction: right, key: "a" },
      ].map(async ({ transaction, key }) => {
        try {
          await transaction.lock([key]);
          await transaction.commit();
        } catch (error) {
          await transaction.rollback();
          throw error;
        }
      }),
    );
    const failures = endings.flatMap((end) => (end.status === "rejected" ? [end.reason] : []));
    assert.equal(failures.length, 1);
    hasCode("deadlock")(failures[0]);
  }));

test("client: an aborted call ends at once, and a waiting one succeeds after an outage", () =>
  withSimulatedCluster({}, async (cluster) => {
    const { client, world } = cluster;
    await client.raw.put("k", "v");
    cluster.stop();
    const giver = new AbortController();
    const given = client.raw.get("k", { signal: giver.signal });
    const waiting = client.raw.get("k");
    world.env.clock.timer(1_000, () => giver.abort(new RangeError("as the test wants")));
    const waitedMs = await elapsed(cluster, () => assert.rejects(given, RangeError));
    assert.equal(waitedMs, 1_000);
    await cluster.start();
    assert.equal(String(await waiting), "v");
    cluster.stop();
    await assert.rejects(client.raw.get("k"), /cannot be reached/);
    await cluster.start();
  }));

for (const keyspace of [undefined, "DEFAULT"]) {
  const apiVersion = keyspace === undefined ? "v1" : "v2";
  test(`client: a key's history has its pending lock and every version (${apiVersion})`, () =>
    withSimulatedCluster(keyspace === undefined ? {} : { keyspace }, async (cluster) => {
      const { client } = cluster;
      const long = "long ".repeat(100);
      for (const value of [long, ""]) await put(client, { a: "1", k: value });
      const holder = await client.begin({ pessimistic: true });
      await holder.lock(["a", "k"]);
      const { lock, versions } = await client.history("k");
      assert.deepEqual([lock?.change, String(lock?.primary)], ["pessimistic-lock", "a"]);
      assert.equal(lock?.value, null);
      const values = versions.map(({ change, value }) => [change, String(value)]);
      assert.deepEqual(values, [
        ["put", ""],
        ["put", long],
      ]);
      await holder.rollback();
      assert.deepEqual(await client.history("none"), { lock: null, versions: [] });
      assert.equal((await client.status()).apiVersion, apiVersion);
    }));
}

test("client: the cluster status is available while the store is down", () =>
  withSimulatedCluster({ borders: ["m"] }, async ({ client, transport, world }) => {
    const { apiVersion, regionCount, stores } = await client.status();
    assert.deepEqual([apiVersion, regionCount, stores.length], ["v1", 2, 1]);
    const connect = (address: string) =>
      transport.connect(address === stores[0]?.address ? "nowhere.test:1" : address);
    const endpoints = ["pd.test:2379"];
    const apart = await openClient(world.env, { transport: { connect } }, { endpoints });
    assert.deepEqual(await apart.status(), { ...(await client.status()), apiVersion: null });
    await apart.close();
  }));
