// An import on replicated stores: only the leader ingests, and its rows outlive it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MultiIngestRequest, WriteRequest } from "../proto/import-sstpb.ts";
import { Consumer } from "../store/feed/testing/consumer.ts";
import { contextOf, copied } from "../store/testing/store-world.ts";
import {
  first,
  type ReplicatedStore,
  withReplicatedCluster,
} from "./testing/replicated-cluster.ts";

test("replicated stores: ingested rows survive the loss of the leader", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const client = await cluster.connect();
    const read = async () => await (await client.begin()).get("a");
    assert.equal(await read(), null);
    const { regionEpoch, regionId } = contextOf(first, "v1");
    const meta = { uuid: Buffer.alloc(16), regionEpoch, regionId };
    const pairs = [{ key: Buffer.from("a"), value: Buffer.from("1") }];
    const checkpoint = await client.timestamp();
    const batch = { commitTs: await client.timestamp(), pairs };
    const call = { signal: new AbortController().signal };
    const importInto = async ({ id, running }: ReplicatedStore) => {
      const { MultiIngest, Write } = running?.store.importSst ?? assert.fail("the store is down");
      async function* requests() {
        yield* [{ meta }, { batch }].map((request) => copied(WriteRequest, request));
      }
      for await (const { metas } of Write?.(requests(), call) ?? []) assert.equal(metas?.length, 1);
      const context = { regionEpoch, regionId, peer: { id: BigInt(10 + id), storeId: BigInt(id) } };
      const request = copied(MultiIngestRequest, { context, ssts: [meta] });
      return (await MultiIngest?.(request, call))?.error ?? null;
    };
    const leader = (await cluster.leader()) ?? assert.fail("no leader");
    const follower = cluster.stores.find((store) => store !== leader) ?? assert.fail();
    assert.ok((await importInto(follower))?.notLeader);
    const before = await client.timestamp();
    assert.equal(await importInto(leader), null);
    const after = await client.timestamp();
    const away = cluster.losePower(leader, 60_000);
    assert.equal(String(await read()), "1");
    await away;
    const consumer = new Consumer(cluster.world.env.clock, checkpoint);
    const { store } = (await cluster.leader())?.running ?? assert.fail("no leader");
    void consumer.follow(store);
    await consumer.untilResolved(await client.timestamp());
    assert.equal(consumer.values.size, 0, "imported rows are no changes");
    consumer.endsAtBypass = true;
    await consumer.follow(store);
    assert.equal(consumer.end?.isBypass, true);

    const log = new Consumer(cluster.world.env.clock, checkpoint);
    Object.assign(log, { endsAtBypass: true, readsDeletions: true });
    log.onEvent = () => {
      if (log.resolvedTs > log.checkpoint) log.checkpoint = log.resolvedTs;
    };
    await log.follow(store);
    assert.ok(
      before < log.checkpoint && log.checkpoint < after,
      "a log reaches the start of the import",
    );
    await client.close();
  }));
