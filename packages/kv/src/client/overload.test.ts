// The client against an overloaded store and an overloaded PD.

import { deepEqual, equal, fail, ok } from "node:assert/strict";
import { test } from "node:test";
import { Tikv } from "../proto/tikvpb.ts";
import { openPdClient } from "./pd-client.ts";
import { withPdCluster } from "./testing/pd-cluster.ts";
import { first, withReplicatedCluster } from "./testing/replicated-cluster.ts";

const refused = "sampan_kv_refused_requests_total";

test("overload: a store refuses excess writes, and the client retries until all succeed", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const client = await cluster.connect();
    await client.raw.put("first", "value");
    const { node, running } = (await cluster.leader()) ?? fail();
    for (const store of cluster.stores) store.node.logs.stall(800);
    const keys = Array.from({ length: 1_500 }, (_, index) => `key-${index}`);
    await Promise.all(keys.map((key) => client.raw.put(key, "value")));
    const count = node.life.metrics.value(refused, { reason: "wait" }) ?? 0;
    ok(count > 0 && count < keys.length, `${count} refusals`);
    ok(running?.store.isOverloaded?.());
    await client.close();
  }));

test("overload: PD refuses lookups but not timestamps, and the client keeps its leader", () =>
  withPdCluster(1, async (cluster) => {
    await cluster.start(["pd-1"]);
    const { env } = cluster.world;
    const link = openPdClient(env, cluster.transport(), cluster);
    const leaders = new Set<unknown>();
    const lookUp = () =>
      link.reach((leader, signal) => {
        leaders.add(leader);
        return leader.pd.GetRegion({ header: leader.header }, { signal });
      });
    await lookUp();
    leaders.clear();
    const { member, node } = cluster.leader ?? fail();
    const run = () => env.clock.sleep(2_000);
    const work = { group: null, bytes: 2 ** 30, timeoutMs: 0, call: new AbortController(), run };
    void member?.lookups.submit({ ...work, stage: "new", refuse: fail });
    const order: string[] = [];
    await Promise.all([
      lookUp().then(() => order.push("region")),
      link.reach(({ header, pd }) => pd.GetMinTS({ header })).then(() => order.push("timestamp")),
    ]);
    deepEqual(order, ["timestamp", "region"]);
    ok((node.life.metrics.value(refused, { reason: "memory" }) ?? fail()) <= 5);
    equal(leaders.size, 1);
    link.close();
  }));

test("overload: commits, and rollbacks that release locks, pass a store that refuses prewrites", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { clock } = cluster.world.env;
    await clock.sleep(5_000);
    const { id } = (await cluster.leader()) ?? fail();
    const store = cluster.transport().connect(`store-${id}.test:20160`).client(Tikv);
    const peer = { id: BigInt(10 + id), storeId: BigInt(id) };
    const context = { regionId: BigInt(first.id), regionEpoch: { confVer: 1n, version: 1n }, peer };
    const txn = { context, startVersion: 10n };
    const prewrite = (name: string) => {
      const key = Buffer.from(name);
      return store.KvPrewrite({ ...txn, primaryLock: key, mutations: [{ key, value: key }] });
    };
    await Promise.all([prewrite("committed"), prewrite("locked")]);
    for (const { node } of cluster.stores) node.logs.stall(1_500);
    const flood = await Promise.all(Array.from({ length: 800 }, (_, at) => prewrite(`key-${at}`)));
    ok(flood.some(({ regionError }) => regionError?.serverIsBusy != null));
    const rollBack = (name: string) => store.KvBatchRollback({ ...txn, keys: [Buffer.from(name)] });
    ok((await rollBack("idle")).error?.retryable.includes("overloaded"));
    const commit = store.KvCommit({ ...txn, commitVersion: 11n, keys: [Buffer.from("committed")] });
    for (const { error, regionError } of await Promise.all([commit, rollBack("locked")])) {
      deepEqual([error, regionError], [null, null]);
    }
    await clock.sleep(10_000);
    equal((await rollBack("idle")).error, null);
  }));
