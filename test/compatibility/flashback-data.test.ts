// Opens the data directories, the backup and BR's files of a KV cluster of release 0.4.0. Its three regions
// have the keys a1 to a3, which are also in BR's files, d1 to d3, which were changed and flashed back,
// and p1 to p3, which were changed and are between the two phases of a flashback.

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createGrpcTransport } from "@sampan/kv/client";
import { importSstpb, tikvpb } from "@sampan/kv/proto";
import { eventually } from "../harness/wait.ts";
import { assertContains } from "./contains.ts";
import { openFixture } from "./fixture.ts";
import {
  assertWriteFollows,
  type Cluster,
  type RecordedVersion,
  restoreCluster,
  scanAll,
  startCluster,
} from "./kv-cluster.ts";

interface Expected {
  /** The result of `scanAll` before the changes. */
  readonly keys: unknown;
  /** The versions of d1, newest first. */
  readonly versions: readonly RecordedVersion[];
  readonly flashback: { readonly version: string; readonly startTs: string };
  readonly files: readonly { readonly name: string; readonly size: number }[];
  /** PD's schedule settings, in which merges are switched off. */
  readonly schedule: unknown;
}

interface ListedRegion {
  readonly id: number;
  readonly epoch: { readonly conf_ver: number; readonly version: number };
  readonly leader: { readonly id: number; readonly store_id: number };
}

/** Connects to the store that PD lists as the leader of the last region, which may be out of date. */
async function connectToLastRegion(t: TestContext, { page }: Cluster) {
  const { regions } = (await page("regions")) as { regions: ListedRegion[] };
  const { id, epoch, leader } = regions.at(-1) ?? assert.fail("PD lists no region");
  const { store } = (await page(`store/${leader.store_id}`)) as { store: { address: string } };
  const connection = createGrpcTransport().connect(store.address);
  t.after(() => connection.close());
  const context = {
    regionId: BigInt(id),
    regionEpoch: { confVer: BigInt(epoch.conf_ver), version: BigInt(epoch.version) },
    peer: { id: BigInt(leader.id), storeId: BigInt(leader.store_id) },
  };
  return {
    context,
    store: connection.client(tikvpb.Tikv),
    importer: connection.client(importSstpb.ImportSST),
  };
}

async function assertKeys({ withClient }: Cluster, { keys }: Expected): Promise<void> {
  assert.deepEqual(await withClient(null, (client) => scanAll(client, "transactional")), keys);
}

test("a KV cluster of release 0.4.0 keeps its settings, and finishes its flashback", async (t) => {
  const fixture = await openFixture(t, "kv-0.4.0");
  const expected = await fixture.read<Expected>("expected.json");
  const cluster = await startCluster(fixture, 27_740, {});
  assertContains(await cluster.page("config/schedule"), expected.schedule, "schedule");

  const request = {
    startKey: Buffer.from("p"),
    version: BigInt(expected.flashback.version),
    startTs: BigInt(expected.flashback.startTs),
    commitTs: await cluster.withClient(null, (client) => client.timestamp()),
  };
  await eventually("the prepared region to refuse a read", async () => {
    const { context, store } = await connectToLastRegion(t, cluster);
    const read = await store.KvGet({ context, key: Buffer.from("p1"), version: request.commitTs });
    assert.ok(read.regionError?.flashbackInProgress);
  });
  await eventually("the flashback to finish", async () => {
    const { context, store } = await connectToLastRegion(t, cluster);
    const { error, regionError } = await store.KvFlashbackToVersion({ context, ...request });
    assert.equal(error, "");
    // An earlier attempt may have finished it.
    assert.ok(regionError === null || regionError.flashbackNotPrepared);
  });
  await assertKeys(cluster, expected);
  await cluster.withClient(null, (client) =>
    assertWriteFollows(client, Buffer.from("d1"), expected.versions),
  );
});

test("a KV backup and BR's files of release 0.4.0 are restored", async (t) => {
  const fixture = await openFixture(t, "kv-0.4.0");
  const expected = await fixture.read<Expected>("expected.json");
  const cluster = await restoreCluster(fixture, {});
  await assertKeys(cluster, expected);

  const range = { start: Buffer.from("r"), end: Buffer.from("r~") };
  const download = {
    storageBackend: { local: { path: join(fixture.path, "br") } },
    rewriteRule: { oldKeyPrefix: Buffer.from("a"), newKeyPrefix: range.start },
    // With this type, the keys of the request are not encoded.
    requestType: 1,
  };
  await eventually("the store to ingest the files", async () => {
    const { context, importer } = await connectToLastRegion(t, cluster);
    const { regionEpoch, regionId } = context;
    const files = expected.files.map(({ name, size }, index) => ({
      name,
      sst: { uuid: Buffer.alloc(16, index), length: BigInt(size), range, regionEpoch, regionId },
    }));
    for (const file of files) await importer.Download({ ...download, ...file });
    const { error } = await importer.MultiIngest({ context, ssts: files.map(({ sst }) => sst) });
    assert.equal(error, null);
  });
  await cluster.withClient(null, async (client) => {
    const transaction = await client.begin();
    const values = await Promise.all(["r1", "r2", "r3"].map((key) => transaction.get(key)));
    assert.deepEqual(values.map(String), ["old", "long ".repeat(60), "kept"]);
    await transaction.rollback();
  });
});
