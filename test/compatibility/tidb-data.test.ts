// Opens the data directories and the backup of a KV cluster of release 0.3.0 that TiDB has used, and
// checks them against what that release returned (expected.json in the archive). TiDB was killed in
// the middle of a pessimistic transaction.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createGrpcTransport } from "@sampan/kv/client";
import { etcdserverpb, resourceManager } from "@sampan/kv/proto";
import { computeDigest } from "@sampan/oci/model";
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
  /** The digest is that of `scanAll` as JSON. */
  readonly keys: { readonly count: number; readonly digest: string };
  /** PD's responses by path. A backup has the settings, but not the layout. */
  readonly settings: Readonly<Record<string, unknown>>;
  readonly layout: Readonly<Record<string, unknown>>;
  readonly resourceGroups: unknown;
  readonly etcd: {
    readonly revision: string;
    /** Those without a lease. */
    readonly keys: readonly unknown[];
    /** It lasts for a day, unlike TiDB's own, and has the key /leased. */
    readonly lease: string;
  };
  /** The keys of two rows in hexadecimal. */
  readonly updated: { readonly key: string; readonly versions: readonly RecordedVersion[] };
  readonly locked: string;
}

/** Returns a message as it is recorded: with its integers as text and its bytes in hexadecimal. */
function plain(value: unknown): unknown {
  if (typeof value === "bigint") return `${value}`;
  if (value instanceof Uint8Array) return Buffer.from(value).toString("hex");
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
}

async function connectToLeader(context: TestContext, { page }: Cluster) {
  const {
    client_urls: [url],
  } = (await page("leader")) as { client_urls: [string] };
  const connection = createGrpcTransport().connect(new URL(url).host);
  context.after(() => connection.close());
  return connection;
}

async function assertTidbData(
  context: TestContext,
  cluster: Cluster,
  expected: Expected,
): Promise<void> {
  const entries = await cluster.withClient(null, (client) => scanAll(client, "transactional"));
  const digest = computeDigest(Buffer.from(JSON.stringify(entries)));
  assert.deepEqual({ count: entries.length, digest }, expected.keys);
  for (const [path, page] of Object.entries(expected.settings))
    assertContains(await cluster.page(path), page, path);
  const { groups } = await eventually("PD's leader to list the resource groups", async () => {
    const connection = await connectToLeader(context, cluster);
    return await connection.client(resourceManager.ResourceManager).ListResourceGroups({});
  });
  assertContains(plain(groups), expected.resourceGroups, "resource groups");
}

test("a KV cluster of release 0.3.0 opens with all that TiDB stored", async (context) => {
  const fixture = await openFixture(context, "tidb-0.3.0");
  const expected = await fixture.read<Expected>("expected.json");
  const cluster = await startCluster(fixture, 27_730, {});

  await context.test(
    "tables, rules, labels, resource groups and regions are as before",
    async () => {
      await assertTidbData(context, cluster, expected);
      for (const [path, page] of Object.entries(expected.layout))
        assertContains(await cluster.page(path), page, path);
    },
  );

  await context.test("etcd's keys and leases are as before, and its revisions go on", async () => {
    const connection = await connectToLeader(context, cluster);
    const keys = connection.client(etcdserverpb.KV);
    const { kvs } = await keys.Range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
    assertContains(plain(kvs.filter(({ lease }) => lease === 0n)), expected.etcd.keys, "etcd keys");

    const leased = { key: Buffer.from("/leased") };
    assert.equal((await keys.Range(leased)).kvs.length, 1);
    await connection.client(etcdserverpb.Lease).LeaseRevoke({ id: BigInt(expected.etcd.lease) });
    assert.equal((await keys.Range(leased)).kvs.length, 0);

    const { header } = await keys.Put({ key: Buffer.from("/new"), value: Buffer.from("new") });
    assert.ok((header?.revision ?? 0n) > BigInt(expected.etcd.revision));
  });

  await context.test("new writes follow the stored versions, and resolve TiDB's lock", () =>
    cluster.withClient(null, async (client) => {
      await assertWriteFollows(
        client,
        Buffer.from(expected.updated.key, "hex"),
        expected.updated.versions,
      );
      const locked = Buffer.from(expected.locked, "hex");
      const transaction = await client.begin({ pessimistic: true });
      assert.ok((await transaction.getForUpdate(locked))?.includes("Item 2"));
      transaction.delete(locked);
      await transaction.commit();
    }),
  );
});

test("a KV backup of release 0.3.0 is restored with all that TiDB stored", async (context) => {
  const fixture = await openFixture(context, "tidb-0.3.0");
  await assertTidbData(
    context,
    await restoreCluster(fixture, {}),
    await fixture.read("expected.json"),
  );
});
