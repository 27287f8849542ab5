// A writer encounters locks of one transaction that have different outcomes: stale or expired
// pessimistic locks, and prewritten ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRegionKey, keyCoding, type Timestamp } from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  PrewriteRequestPessimisticAction as Action,
  type Context,
  Op,
} from "../../proto/kvrpcpb.ts";
import { PD } from "../../proto/pdpb.ts";
import { Tikv } from "../../proto/tikvpb.ts";
import type { KvClient } from "../client.ts";
import { type SimulatedCluster, withSimulatedCluster } from "../testing/simulated-cluster.ts";

const lockTtl = 3_000n;
const value = Buffer.from("one");

/** Another client's transaction, driven one request at a time. */
class Transaction {
  readonly #cluster: SimulatedCluster;
  readonly startVersion: Timestamp;

  constructor(cluster: SimulatedCluster, startVersion: Timestamp) {
    this.#cluster = cluster;
    this.startVersion = startVersion;
  }

  static async begin(cluster: SimulatedCluster): Promise<Transaction> {
    return new Transaction(cluster, await newestOf(cluster.client));
  }

  async lock(key: string, primary: string): Promise<void> {
    const { context, store } = await this.#at(key);
    const { errors } = await store.KvPessimisticLock({
      context,
      startVersion: this.startVersion,
      lockTtl,
      waitTimeout: -1n,
      forUpdateTs: await newestOf(this.#cluster.client),
      mutations: [{ op: Op.pessimisticLock, key: Buffer.from(key) }],
      primaryLock: Buffer.from(primary),
    });
    assert.deepEqual(errors, []);
  }

  /** Returns true if the request succeeded. */
  async prewrite(key: string, primary: string, ttl = lockTtl): Promise<boolean> {
    const { context, store } = await this.#at(key);
    const { errors } = await store.KvPrewrite({
      context,
      startVersion: this.startVersion,
      lockTtl: ttl,
      forUpdateTs: await newestOf(this.#cluster.client),
      mutations: [{ op: Op.put, key: Buffer.from(key), value }],
      primaryLock: Buffer.from(primary),
      pessimisticActions: [Action.doPessimisticCheck],
    });
    return errors.length === 0;
  }

  async commit(key: string): Promise<void> {
    const { context, store } = await this.#at(key);
    const commitVersion = await newestOf(this.#cluster.client);
    const keys = [Buffer.from(key)];
    const asked = { context, startVersion: this.startVersion, commitVersion, keys };
    const { error } = await store.KvCommit(asked);
    assert.equal(error, null);
  }

  async #at(key: string) {
    const { transport } = this.#cluster;
    const pd = transport.connect("pd.test:2379").client(PD);
    const { header } = await pd.GetMembers({});
    const regionKey = encodeRegionKey(keyCoding("v1", "transactional"), Buffer.from(key));
    const { leader, region } = await pd.GetRegion({ header, regionKey });
    const { id: regionId, regionEpoch } = region ?? assert.fail("no region has the key");
    const context: Draft<Context> = { regionId, regionEpoch, peer: leader };
    return { context, store: transport.connect("store.test:20160").client(Tikv) };
  }
}

async function newestOf(client: KvClient): Promise<Timestamp> {
  return (await client.begin()).startTs;
}

async function writeOver(client: KvClient, keys: readonly string[]): Promise<void> {
  const other = await client.begin();
  for (const key of keys) other.put(key, "two");
  await other.commit();
}

test("client: a failed statement's lock does not decide the transaction's outcome", () =>
  withSimulatedCluster({ borders: ["m"] }, async (cluster) => {
    const transaction = await Transaction.begin(cluster);
    await transaction.lock("z0", "z0");
    await transaction.lock("a1", "z0");
    // The next statement has another primary.
    for (const key of ["z9", "z0", "a2"]) await transaction.lock(key, "z9");
    for (const key of ["z9", "z0", "a2"]) assert.ok(await transaction.prewrite(key, "z9"));
    const writing = writeOver(cluster.client, ["a1", "a2"]).catch(() => undefined);
    await cluster.pass(1_000);
    for (const key of ["z9", "z0", "a2"]) await transaction.commit(key);
    await writing;
    const { versions } = await cluster.client.history("a2");
    assert.ok(
      versions.some((each) => String(each.value) === "one"),
      "half of it is lost",
    );
  }));

test("client: resolving an expired lock prevents a partial commit", () =>
  withSimulatedCluster({ borders: ["m"] }, async (cluster) => {
    const transaction = await Transaction.begin(cluster);
    for (const key of ["z9", "a1", "a2"]) await transaction.lock(key, "z9");
    assert.ok(await transaction.prewrite("a2", "z9"));
    await cluster.pass(Number(lockTtl) + 1_000);
    await writeOver(cluster.client, ["a1", "a2"]);
    assert.equal(await transaction.prewrite("z9", "z9"), false);
  }));

test("a Store snapshot reports a key that stays locked as unavailable", () =>
  withSimulatedCluster({}, async (cluster) => {
    const other = await Transaction.begin(cluster);
    await other.lock("k", "k");
    assert.ok(await other.prewrite("k", "k", 3_600_000n));
    const snapshot = await cluster.client.store().snapshot();
    await assert.rejects(snapshot.get(Buffer.from("k")), { name: "IoError", code: "unavailable" });
    snapshot.release();
  }));
