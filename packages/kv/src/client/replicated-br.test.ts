// BR's calls on replicated stores, while the leader is lost.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BackupRequest, BackupResponse } from "../proto/brpb.ts";
import { DownloadRequest, MultiIngestRequest } from "../proto/import-sstpb.ts";
import { contextOf, copied } from "../store/testing/store-world.ts";
import {
  first,
  type ReplicatedStore,
  withReplicatedCluster,
} from "./testing/replicated-cluster.ts";

const call = { signal: new AbortController().signal };
const storeOf = ({ running }: ReplicatedStore) =>
  running?.store ?? assert.fail("the store is down");

test("replicated stores: only the leader backs up, and a new leader ingests what was downloaded", () =>
  withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const client = await cluster.connect();
    const read = async (key: string) => String(await (await client.begin()).get(key));
    const transaction = await client.begin();
    transaction.put("old", "1");
    await transaction.commit();
    // The read waits until the lock is gone.
    assert.equal(await read("old"), "1");

    const request = copied<BackupRequest>(BackupRequest, { endVersion: await client.timestamp() });
    async function* requests() {
      yield request;
    }
    const responses: BackupResponse[] = [];
    for (const store of cluster.stores) {
      for await (const response of storeOf(store).backup.backup?.(requests(), call) ?? []) {
        responses.push(copied<BackupResponse>(BackupResponse, response));
      }
    }
    assert.deepEqual(
      responses.map(({ error, files }) => [error, files.length]),
      [[null, 1]],
    );

    const { regionEpoch, regionId } = contextOf(first, "v1");
    const sst = { uuid: Buffer.alloc(16), range: {}, regionEpoch, regionId };
    const rewriteRule = { oldKeyPrefix: Buffer.from("old"), newKeyPrefix: Buffer.from("new") };
    const download = { sst, rewriteRule, name: responses[0]?.files[0]?.name, requestType: 1 };
    for (const store of cluster.stores) {
      await storeOf(store).importSst.Download?.(
        copied<DownloadRequest>(DownloadRequest, download),
        call,
      );
    }
    const ingestOn = async (store: ReplicatedStore) => {
      const peer = { id: BigInt(10 + store.id), storeId: BigInt(store.id) };
      const ingest = copied<MultiIngestRequest>(MultiIngestRequest, {
        context: { regionEpoch, regionId, peer },
        ssts: [sst],
      });
      return (await storeOf(store).importSst.MultiIngest?.(ingest, call))?.error ?? null;
    };
    const leader = (await cluster.leader()) ?? assert.fail("no leader");
    const follower = cluster.stores.find((store) => store !== leader) ?? assert.fail();
    assert.ok((await ingestOn(follower))?.notLeader);
    const away = cluster.losePower(leader, 60_000);
    assert.equal(await read("new"), "null");
    const errors = [];
    for (const store of cluster.stores) if (store !== leader) errors.push(await ingestOn(store));
    assert.equal(errors.filter((error) => error === null).length, 1);
    assert.equal(await read("new"), "1");
    await away;
    await client.close();
  }));
