// Members, stores, IDs and timestamps, across power losses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { composeTimestamp, supportedFeatures, type Timestamp } from "../core/index.ts";
import { Cluster } from "../proto/etcdserverpb.ts";
import { Health } from "../proto/health.ts";
import { Keyspace } from "../proto/keyspacepb.ts";
import { PD } from "../proto/pdpb.ts";
import { CallRefused } from "../rpc/handlers.ts";
import { clientUrls, type PdWorld, withPd } from "./testing/pd-world.ts";

const { AllocID, GetAllStores, GetClusterInfo, GetMembers, GetMinTS, GetStore, PutStore, Tso } =
  PD.methods;
const store = { id: 7, address: "kv.test:20160", statusAddress: "", labels: { zone: "a" } };

/** The first and last timestamp of a batch, as clients compute them. */
async function askTime(world: PdWorld, count: number): Promise<readonly [Timestamp, Timestamp]> {
  const answer = await world.ask(Tso, { count });
  assert.equal(answer.count, count);
  const last = composeTimestamp(
    Number(answer.timestamp?.physical),
    Number(answer.timestamp?.logical),
  );
  return [last - BigInt(count) + 1n, last];
}

test("a client finds the cluster before it knows its id", async () => {
  await withPd(async (world) => {
    const stranger = { header: { clusterId: 0n } };
    const members = await world.ask(GetMembers, stranger);
    assert.ok(members.header?.clusterId !== 0n);
    assert.equal(members.header?.clusterId, world.pd.clusterId);
    assert.deepEqual(members.leader?.clientUrls, clientUrls);
    assert.deepEqual(members.members, [members.leader]);
    assert.deepEqual((await world.ask(GetClusterInfo, stranger)).serviceModes, [1]);
    assert.deepEqual((await world.ask(Cluster.methods.MemberList, {})).members[0]?.clientUrls, [
      ...clientUrls,
    ]);
    assert.equal((await world.ask(Health.methods.Check, {})).status, 1);
  });
});

test("a request with another cluster's ID is rejected", async () => {
  await withPd(async (world) => {
    await world.pd.register(store);
    for (const clusterId of [0n, world.pd.clusterId + 1n]) {
      const refusal = new CallRefused(
        "failed-precondition",
        `mismatch cluster id, need ${world.pd.clusterId} but got ${clusterId}`,
      );
      const header = { clusterId };
      await assert.rejects(world.ask(GetAllStores, { header }), refusal);
      await assert.rejects(world.ask(Tso, { header, count: 1 }), refusal);
    }
  });
});

test("timestamps increase across power losses and clock jumps", async () => {
  await withPd(async (world) => {
    let before = 0n;
    for (const jumpMs of [0, -3_600_000, 5_000, -1, 7_200_000, -7_200_000]) {
      for (const count of [1, 100, 2 ** 18, 3]) {
        const [first, last] = await askTime(world, count);
        assert.ok(first > before, "each is given once");
        before = last;
        const own = await world.pd.timestamp();
        assert.ok(own > before);
        before = own;
      }
      world.simulated.main.jumpWallClock(jumpMs);
      await world.losePower();
    }
    const minimum = await world.ask(GetMinTS, {});
    assert.ok(minimum.timestamp !== null);
  });
});

test("a request for too many IDs is rejected", async () => {
  await withPd(async (world) => {
    await assert.rejects(world.ask(AllocID, { count: 2 ** 32 - 1 }), CallRefused);
    assert.equal((await world.ask(AllocID, { count: 1_000 })).count, 1_000);
  });
});

test("a store that has left is not listed with the others, and may not come back", async () => {
  await withPd(async (world) => {
    await world.pd.register(store);
    const peers = [{ id: 2, storeId: 8, role: "voter" as const }];
    const range = { startKey: Buffer.alloc(0), endKey: null };
    const region = { id: 1, ...range, epoch: { confVersion: 1, version: 1 }, peers };
    await world.pd.begin(region, 8);
    await world.pd.report([region], 8);
    const page = { method: "DELETE", path: "/pd/api/v1/store/7" };
    assert.equal((await world.pd.page(page)).status, 200);
    const over = new AbortController();
    const running = world.pd.run(over.signal);
    await world.simulated.env.clock.sleep(2_000);
    over.abort();
    await running;
    assert.equal((await world.ask(GetAllStores, {})).stores.length, 1);
    const left = await world.ask(GetAllStores, { excludeTombstoneStores: true });
    assert.equal(left.stores.length, 0);
    const { header } = await world.ask(PutStore, { store: { id: 7n, address: store.address } });
    assert.match(header?.error?.message ?? "", /store 7 has left the cluster: give it an empty/);
  });
});

test("a request for no timestamps, or more than fit in a millisecond, is rejected", async () => {
  await withPd(async (world) => {
    for (const count of [0, 2 ** 18 + 1]) {
      await assert.rejects(world.ask(Tso, { count }), CallRefused);
    }
  });
});

test("the cluster ID, stores and allocated IDs survive a power loss", async () => {
  await withPd(async (world) => {
    const { clusterId } = world.pd;
    await world.pd.register({ ...store, address: "old.test:20160" });
    await world.pd.register(store);
    const given = new Set<number>();
    let count = 0;
    for (let life = 0; life < 5; life++) {
      const batches = [3, 1, 1500].map((wanted) => world.pd.allocateIds(wanted));
      for (const id of (await Promise.all(batches)).flat()) given.add(id);
      count += 1504;
      await world.losePower();
      assert.equal(world.pd.clusterId, clusterId);
    }
    assert.equal(given.size, count);
    assert.ok(!given.has(0));
    const { stores } = await world.ask(GetAllStores, {});
    assert.equal(stores.length, 1);
    assert.equal(stores[0]?.address, store.address);
    assert.equal(stores[0]?.version, "8.5.0");
    assert.deepEqual(stores[0]?.labels, [{ key: "zone", value: "a" }]);
    assert.deepEqual((await world.ask(GetStore, { storeId: 7n })).store, stores[0]);
  });
});

test("a store cannot register the address of another live store", async () => {
  await withPd(async (world) => {
    await world.pd.register(store);
    const { address } = store;
    const { header } = await world.ask(PutStore, { store: { id: 8n, address } });
    assert.match(
      header?.error?.message ?? "",
      /store 7 is already registered at kv\.test:20160: remove it/,
    );
    await world.pd.page({ method: "DELETE", path: "/pd/api/v1/store/7" });
    const again = await world.ask(PutStore, { store: { id: 8n, address }, supportedFeatures });
    assert.equal(again.header?.error, null);
    // A disconnected store may have moved, for example if two stores swapped addresses.
    await world.simulated.env.clock.sleep(10_000);
    const late = await world.ask(PutStore, { store: { id: 9n, address }, supportedFeatures });
    assert.equal(late.header?.error, null);
  });
});

test("an unknown store returns the error text that client-go matches", async () => {
  await withPd(async (world) => {
    const answer = await world.ask(GetStore, { storeId: 8n });
    assert.equal(answer.header?.error?.message, "invalid store ID 8, not found");
    assert.equal(answer.store, null);
  });
});

test("a new cluster has the default keyspace and no other", async () => {
  await withPd(async (world) => {
    const { LoadKeyspace } = Keyspace.methods;
    const { keyspace } = await world.ask(LoadKeyspace, { name: "DEFAULT" });
    assert.deepEqual([keyspace?.id, keyspace?.state], [0, 0]);
    const other = await world.ask(LoadKeyspace, { name: "other" });
    assert.equal(other.header?.error?.message, "keyspace other does not exist");
  });
});
