// Pessimistic locks in a leader's memory, through planned changes and lost leaders.

import assert from "node:assert/strict";
import { test } from "node:test";
import { dataKey, encodeRegionKey, type Region } from "../core/index.ts";
import { readRegions, type Store } from "../store/store.ts";
import { readLock } from "../store/transactional/record-reader.ts";
import type { KvClient } from "./client.ts";
import {
  first,
  type ReplicatedCluster,
  type ReplicatedStore,
  withReplicatedCluster,
} from "./testing/replicated-cluster.ts";
import type { KvTransaction } from "./txn/transaction.ts";

interface Parts {
  readonly cluster: ReplicatedCluster;
  readonly client: KvClient;
  readonly leader: ReplicatedStore;
  readonly other: ReplicatedStore;
}

const keys = ["a", "z"];
const middle = [encodeRegionKey("memcomparable", Buffer.from("m"))];

function withCluster(body: (parts: Parts) => Promise<void>): Promise<void> {
  return withReplicatedCluster(1, async (cluster) => {
    cluster.network.isCalm = true;
    const client = await cluster.connect();
    await write(client, "first");
    await cluster.world.env.clock.sleep(500);
    const leader = (await cluster.leader()) ?? assert.fail("no leader");
    const other = cluster.stores.find((store) => store !== leader) ?? assert.fail();
    await body({ cluster, client, leader, other });
    await client.close();
  });
}

function storeOf({ running }: ReplicatedStore): Store {
  return running?.store ?? assert.fail("the store is down");
}

async function write(client: KvClient, value: string): Promise<void> {
  const transaction = await client.begin();
  for (const key of keys) transaction.put(key, value);
  await transaction.commit();
}

/** The keys change after its start, so the transaction can commit only with its locks. */
async function holdKeys({ client, cluster }: Parts): Promise<KvTransaction> {
  const holder = await client.begin({ pessimistic: true });
  await write(client, "second");
  for (const key of keys) holder.put(key, `${await holder.getForUpdate(key)}, held`);
  await cluster.world.env.clock.sleep(100);
  for (const { node } of cluster.stores) {
    // A follower may still have the lock of the previous commit.
    const stored = readLock(await node.data.get("lock", dataKey(Buffer.from("z")), null));
    assert.notEqual(stored?.startTs, holder.startTs);
  }
  return holder;
}

async function assertCommits({ client }: Parts, holder: KvTransaction): Promise<void> {
  await holder.commit();
  const values = await (await client.begin()).getMany(keys);
  assert.deepEqual(values.map(String), ["second, held", "second, held"]);
}

async function untilRegions({ cluster, leader }: Parts, count: number): Promise<readonly Region[]> {
  for (;;) {
    const regions = await readRegions(leader.node.data);
    if (regions.length === count)
      return regions.toSorted((a, b) => Buffer.compare(a.startKey, b.startKey));
    await cluster.world.env.clock.sleep(50);
  }
}

async function untilDeposed({ cluster, leader }: Parts): Promise<void> {
  while ([leader, null].includes(await cluster.leader())) await cluster.world.env.clock.sleep(50);
}

test("locks survive a leader transfer", () =>
  withCluster(async (parts) => {
    const holder = await holdKeys(parts);
    await storeOf(parts.leader).applyOperator?.(first, {
      type: "hand-over",
      peer: 10 + parts.other.id,
    });
    await untilDeposed(parts);
    await assertCommits(parts, holder);
  }));

test("locks survive a rolling restart", () =>
  withCluster(async (parts) => {
    const holder = await holdKeys(parts);
    await storeOf(parts.leader).resign();
    await parts.cluster.losePower(parts.leader, 100);
    await assertCommits(parts, holder);
  }));

test("locks survive a split", () =>
  withCluster(async (parts) => {
    const holder = await holdKeys(parts);
    await storeOf(parts.leader).split(first, middle);
    await untilRegions(parts, 2);
    await assertCommits(parts, holder);
  }));

test("the locks of both regions survive a merge", () =>
  withCluster(async (parts) => {
    await storeOf(parts.leader).split(first, middle);
    const [source = first, target = first] = await untilRegions(parts, 2);
    const holder = await holdKeys(parts);
    await storeOf(parts.leader).merge(source, target);
    await untilRegions(parts, 1);
    await assertCommits(parts, holder);
  }));

test("a lock that a crash has lost fails the commit, also if the key is read again", () =>
  withCluster(async (parts) => {
    const holder = await holdKeys(parts);
    await parts.cluster.losePower(parts.leader, 100);
    await write(parts.client, "third");
    for (const key of keys) await assert.rejects(holder.getForUpdate(key), { code: "conflict" });
    await assert.rejects(holder.commit(), { code: "conflict" });
  }));

test("a store that leads again does not trust the locks of its earlier term", () =>
  withCluster(async (parts) => {
    const { client, cluster, leader } = parts;
    const holder = await holdKeys(parts);
    cluster.mute = leader.id;
    await untilDeposed(parts);
    cluster.mute = 0;
    await write(client, "third");
    for (let now = await cluster.leader(); now !== leader; now = await cluster.leader()) {
      await now?.running?.store.applyOperator?.(first, { type: "hand-over", peer: 10 + leader.id });
      await cluster.world.env.clock.sleep(100);
    }
    await assert.rejects(holder.commit(), { code: "conflict" });
  }));
