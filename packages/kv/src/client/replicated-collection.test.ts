// Each store garbage-collects independently, so its peers may have versions that it has deleted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { dataRange } from "../core/index.ts";
import { Op } from "../proto/kvrpcpb.ts";
import { PD } from "../proto/pdpb.ts";
import { Tikv } from "../proto/tikvpb.ts";
import { collectVersions } from "../store/transactional/collect-versions.ts";
import { createHandlerTransport } from "./testing/handler-transport.ts";
import {
  first,
  type ReplicatedStore,
  withReplicatedCluster,
} from "./testing/replicated-cluster.ts";

test("replicated stores: GC at the leader does not resurrect a deleted key at a follower", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const { env } = cluster.world;
    const client = await cluster.connect();
    const write = async (value: string | null) => {
      const transaction = await client.begin();
      if (value === null) transaction.delete("k");
      else transaction.put("k", value);
      await transaction.commit();
      await env.clock.sleep(1_000);
      return (await client.begin()).startTs;
    };
    await write("oldest");
    const early = { safePoint: await write("old"), signal: null };
    const leader = (await cluster.leader()) ?? assert.fail();
    const all = dataRange(Buffer.alloc(0), null);
    assert.equal(
      await collectVersions({ env, engine: leader.node.data, pauseMs: 0 }, all, early),
      1,
    );

    const safePoint = await write(null);
    await env.clock.sleep(3_000);
    const store = createHandlerTransport(() => leader.running?.routes ?? null).connect("leader");
    const peer = { id: BigInt(10 + leader.id), storeId: BigInt(leader.id) };
    const context = { regionId: BigInt(first.id), regionEpoch: { confVer: 1n, version: 1n }, peer };
    assert.equal((await store.client(Tikv).KvGC({ context, safePoint })).regionError, null);
    const back = cluster.losePower(leader, 5_000);
    assert.equal(await (await client.begin()).get("k"), null);
    await back;
    await client.close();
  }));

for (const isFromSnapshot of [false, true]) {
  const source = isFromSnapshot ? "came in a snapshot" : "it collected as a follower";
  test(`a new leader rejects a transaction that is older than the data that ${source}`, () =>
    withReplicatedCluster(
      2,
      async (cluster) => {
        cluster.network.isCalm = true;
        const { clock } = cluster.world.env;
        const client = await cluster.connect();
        const write = async (key: string, value: string | null) => {
          const transaction = await client.begin();
          if (value === null) transaction.delete(key);
          else transaction.put(key, value);
          await transaction.commit();
        };
        await write("k", "100");
        const leader = (await cluster.leader()) ?? assert.fail();
        const heir = cluster.stores.find((store) => store !== leader) ?? assert.fail();
        if (isFromSnapshot) cluster.deaf = heir.id;
        const startVersion = await client.timestamp();
        await write("k", null);
        const safePoint = await client.timestamp();
        await clock.sleep(3_000);
        const send = ({ id, running }: ReplicatedStore) => ({
          tikv: createHandlerTransport(() => running?.routes ?? null)
            .connect("store")
            .client(Tikv),
          context: {
            regionId: BigInt(first.id),
            regionEpoch: { confVer: 1n, version: 1n },
            peer: { id: BigInt(10 + id), storeId: BigInt(id) },
          },
        });
        if (isFromSnapshot) {
          // PD never gets this safe point. The writes make the leader compact its log.
          await send(leader).tikv.KvGC({ context: send(leader).context, safePoint });
          for (let count = 0; count < 20; count++) await write("filler", "x".repeat(10_000));
          await clock.sleep(5_000);
          cluster.deaf = 0;
        } else {
          const pd = cluster.transport().connect("pd.test:2379").client(PD);
          await pd.UpdateGCSafePoint({ header: { clusterId: client.clusterId }, safePoint });
        }
        await clock.sleep(15_000);
        await leader.running?.store.applyOperator?.(first, {
          type: "hand-over",
          peer: 10 + heir.id,
        });
        await clock.sleep(1_000);

        const { tikv, context } = send(heir);
        const key = Buffer.from("k");
        const mutations = [{ op: Op.put, key, value: Buffer.from("101") }];
        const { errors } = await tikv.KvPrewrite({
          context,
          startVersion,
          primaryLock: key,
          mutations,
        });
        assert.match(errors[0]?.abort ?? "", /started below the GC safe point/);
        await client.close();
      },
      { logBytesMax: 1_000, entriesKept: 1 },
    ));
}

test("a safe point in the future stops the open transactions, but not later ones", () =>
  withReplicatedCluster(3, async (cluster) => {
    cluster.network.isCalm = true;
    const client = await cluster.connect();
    const old = await client.begin();
    old.put("k", "old");
    const pd = cluster.transport().connect("pd.test:2379").client(PD);
    await pd.UpdateGCSafePoint({ header: { clusterId: client.clusterId }, safePoint: 2n ** 63n });
    await cluster.world.env.clock.sleep(11_000);
    await assert.rejects(old.commit(), { code: "too-old", message: /started below the GC safe/ });
    const later = await client.begin();
    later.put("k", "new");
    await later.commit();
    await client.close();
  }));

for (const way of ["PD's safe point", "the GC command"]) {
  test(`${way} spares a commit record until a lock on other stores is resolved`, () =>
    withReplicatedCluster(4, async (cluster) => {
      cluster.network.isCalm = true;
      const { clock } = cluster.world.env;
      const client = await cluster.connect();
      const pd = cluster.transport().connect("pd.test:2379").client(PD);
      const header = { clusterId: client.clusterId };
      const [primary, secondary] = [Buffer.from("a"), Buffer.from("z")];
      const at = async (key: Buffer) => {
        const { leader: peer, region } = await pd.GetRegion({ header, regionKey: key });
        const tikv = cluster.transport().connect(`store-${peer?.storeId}.test:20160`).client(Tikv);
        return { tikv, context: { regionId: region?.id, regionEpoch: region?.regionEpoch, peer } };
      };
      const overwrite = async () => {
        const transaction = await client.begin();
        transaction.put(primary, "other");
        await transaction.commit();
      };
      await overwrite();
      const whole = await at(primary);
      await whole.tikv.SplitRegion({ context: whole.context, splitKeys: [Buffer.from("m")] });
      await clock.sleep(5_000);
      // The primary's leader gives up its replica of the secondary.
      const { context, tikv } = await at(primary);
      for (const type of ["hand-over", "remove"] as const) {
        const { peer: leader, regionId } = (await at(secondary)).context;
        const region = (await cluster.pd?.region(Number(regionId))) ?? assert.fail();
        const { id } =
          region.peers.find(
            ({ storeId }) => (BigInt(storeId) === context.peer?.storeId) === (type === "remove"),
          ) ?? assert.fail();
        const { running } = cluster.stores[Number(leader?.storeId) - 1] ?? assert.fail();
        await running?.store.applyOperator?.(region, { type, peer: id });
        await clock.sleep(3_000);
      }

      const startVersion = await client.timestamp();
      for (const key of [primary, secondary]) {
        const to = await at(key);
        const mutations = [{ key, value: Buffer.from("committed") }];
        await to.tikv.KvPrewrite({
          context: to.context,
          mutations,
          primaryLock: primary,
          startVersion,
        });
      }
      const commitVersion = await client.timestamp();
      await tikv.KvCommit({ context, keys: [primary], startVersion, commitVersion });
      await overwrite();
      const safePoint = await client.timestamp();
      const collect = async (forMs: number) => {
        if (way === "PD's safe point") await pd.UpdateGCSafePoint({ header, safePoint });
        await clock.sleep(forMs);
        if (way === "the GC command") await tikv.KvGC({ context, safePoint });
        const { info } = await tikv.MvccGetByKey({ context, key: primary });
        return info?.writes.some(({ commitTs }) => commitTs === commitVersion) ? "kept" : "gone";
      };
      assert.equal(await collect(30_000), "kept");
      assert.equal(await collect(100_000), "gone");
      assert.equal(`${await (await client.begin()).get(secondary)}`, "committed");
      await client.close();
    }));
}
