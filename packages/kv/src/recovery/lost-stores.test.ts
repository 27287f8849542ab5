import assert from "node:assert/strict";
import { test } from "node:test";
import { isJoint } from "../core/index.ts";
import type { StoreState } from "../store/replicas/forced-recovery.ts";
import { readRegions } from "../store/store-records.ts";
import {
  accounts,
  openAccounts,
  readBalances,
  readTotal,
  total,
  transfer,
} from "./testing/bank.ts";
import {
  type LossyCluster,
  removeFailedStores,
  type TestStore,
  withLossyCluster,
} from "./testing/lossy-cluster.ts";

const replicasOf = ({ store }: TestStore): StoreState["replicas"] =>
  store?.recovery?.state()?.replicas ?? [];

async function startBank(cluster: LossyCluster, splitKeys: readonly string[]) {
  const client = await cluster.connect();
  await openAccounts(client);
  await client.regions("transactional").split(splitKeys);
  await transfer(cluster.env, client);
  await cluster.env.clock.sleep(500);
  return client;
}

/** Moves all leaders off the stores. */
async function evict(cluster: LossyCluster, ...stores: readonly TestStore[]): Promise<void> {
  for (const { id } of stores) {
    await cluster.api("v1/schedulers", { name: "evict-leader-scheduler", store_id: id });
  }
  await cluster.env.clock.sleep(4_000);
}

/** Checks the total, also after a transfer and a restart of all stores that are running. */
async function checkBank(cluster: LossyCluster): Promise<void> {
  const client = await cluster.connect();
  assert.equal(await readTotal(client), total);
  await transfer(cluster.env, client);
  const running = cluster.stores.filter(({ store }) => store !== null);
  await cluster.stop(...running);
  for (const store of running) cluster.start(store);
  assert.equal(await readTotal(client), total);
}

test("one of three stores serves all keys again, and new stores get replicas", () =>
  withLossyCluster({ seed: 1, stores: 3 }, async (cluster) => {
    const [survivor = assert.fail(), ...lost] = cluster.stores;
    const client = await startBank(cluster, ["d", "h"]);
    const balances = await readBalances(client);
    await cluster.stop(...lost);
    await cluster.env.clock.sleep(7_100);
    const { ranges } = await cluster.plan(lost);
    assert.deepEqual(
      ranges.map(({ store }) => store),
      [survivor.id, survivor.id, survivor.id],
    );
    assert.deepEqual((await cluster.recover(lost)).ranges, ranges);
    const stages = await cluster.api<{ info: string }[]>(`v1/${removeFailedStores}/show`);
    assert.equal(stages.at(-1)?.info, "Unsafe recovery Finished");
    assert.deepEqual(await readBalances(client), balances);
    const givenUp = (await client.lostStores()).map(Number);
    assert.deepEqual(new Set(givenUp), new Set(lost.map(({ id }) => id)));
    await cluster.addStores(2);
    await cluster.untilVoters(3);
    await cluster.stop(survivor);
    await checkBank(cluster);
  }));

test("a recovery is refused for a store that is alive, and if every region has a majority", () =>
  withLossyCluster({ seed: 2, stores: 3 }, async (cluster) => {
    const [first = assert.fail(), second = assert.fail()] = cluster.stores;
    await cluster.stop(first);
    await assert.rejects(cluster.recover([first, second]), /is not lost/);
    await assert.rejects(cluster.recover([first]), /no recovery is needed.*cluster remove/);
    await cluster.stop(second);
    assert.match((await cluster.plan([first])).waitingFor ?? "", /no report from store/);
    await assert.rejects(cluster.api(`v1/${removeFailedStores}`, { stores: [999] }), /not found/);
    await assert.rejects(cluster.api(`v1/${removeFailedStores}`, { stores: "1" }), /invalid/);
    await cluster.beginRecovery([first]);
    await cluster.api(`v1/${removeFailedStores}/abort`, {});
    // None of this has declared a store lost.
    for (const store of [first, second]) cluster.start(store);
    await cluster.until("the stores", () => cluster.stores.every(({ store }) => store !== null));
  }));

test("the survivor with the newest log keeps what it has never seen committed, a split too", () =>
  withLossyCluster({ seed: 3, stores: 5, placement: { replicas: 5 } }, async (cluster) => {
    const [behind = assert.fail(), ahead = assert.fail(), ...lost] = cluster.stores;
    await evict(cluster, behind, ahead);
    const client = await startBank(cluster, []);
    // One survivor gets nothing more, and the other gets the entries without their commit index.
    cluster.drops = (_, to, { message }) => {
      if (to === ahead.id) Object.assign(message, { commit: 0 });
      return to === behind.id;
    };
    await transfer(cluster.env, client);
    await client.regions("transactional").split(["d"]);
    const balances = await readBalances(client);
    await cluster.env.clock.sleep(100);
    await cluster.stop(...lost);
    cluster.drops = () => false;
    assert.deepEqual([replicasOf(ahead).length, replicasOf(ahead)[0]?.hasUnapplied], [1, true]);

    const { ranges } = await cluster.recover(lost);
    assert.deepEqual(
      ranges.map(({ store }) => store),
      [ahead.id, ahead.id],
    );
    assert.deepEqual(await readBalances(await cluster.connect()), balances);
    await cluster.untilVoters(2);
    await checkBank(cluster);
  }));

test("keys without a replica become an empty region, and the plan names them", () =>
  withLossyCluster({ seed: 4, stores: 2, placement: { replicas: 1 } }, async (cluster) => {
    const [survivor = assert.fail(), lost = assert.fail()] = cluster.stores;
    await startBank(cluster, ["b", "d", "f", "h", "j"]);
    // In the middle of a move, a region has a peer on each store.
    const hasHalf = (store: TestStore) =>
      replicasOf(store).filter(({ region }) => region.peers.length === 1).length === 3;
    await cluster.until("balance", () => hasHalf(lost) && hasHalf(survivor));
    await cluster.untilVoters(1);
    const gone = await cluster.regions().then((all) => all.map(({ peers }) => peers[0]?.storeId));
    await cluster.stop(lost);
    const { ranges } = await cluster.recover([lost]);
    assert.ok(ranges.length > 0 && ranges.every(({ store }) => store === null));
    const client = await cluster.connect();
    assert.deepEqual(
      (await readBalances(client)).map((balance) => balance === null),
      accounts.map((_, at) => gone[at] === lost.id),
    );
    await openAccounts(client);
    await checkBank(cluster);
  }));

test("stores that were declared lost stop when they return, and disturb nothing", () =>
  withLossyCluster({ seed: 5, stores: 3 }, async (cluster) => {
    const [survivor = assert.fail(), ...lost] = cluster.stores;
    const client = await startBank(cluster, ["d"]);
    // The two keep their quorum behind the partition.
    for (const store of lost) store.isCutOff = true;
    await cluster.recover(lost);
    const regions = await cluster.regions();
    for (const store of lost) store.isCutOff = false;
    await cluster.until("their end", () => lost.every(({ failure }) => failure !== ""));
    for (const store of lost) cluster.start(store);
    await cluster.until("their refusal", () => lost.every(({ failure }) => failure !== ""));
    assert.match(lost[0]?.failure ?? "", /declared lost by sampan kv recover/);
    assert.deepEqual(await cluster.regions(), regions);
    assert.equal(replicasOf(survivor).length, 2);
    assert.equal(await readTotal(client), total);
  }));

test("a region in a joint configuration is recovered", () =>
  withLossyCluster({ seed: 6, stores: 3 }, async (cluster) => {
    await startBank(cluster, []);
    await cluster.addStores(1);
    const [leaving = assert.fail(), other = assert.fail(), , added = assert.fail()] =
      cluster.stores;
    await cluster.api(`v1/store/${leaving.id}`, undefined, "DELETE");
    const isInJoint = () => replicasOf(added).some(({ region }) => isJoint(region.peers));
    await cluster.until("the joint state", isInJoint, 5);
    // The new voters still have a majority, but the old ones do not.
    await cluster.stop(leaving, other);
    assert.equal((await cluster.recover([leaving, other])).ranges.length, 1);
    await checkBank(cluster);
  }));

const merge = { regionBytesMax: 2 ** 20, regionKeysMax: 1_000, splitIntervalMs: 3_000 };

for (const delayMs of [0, 10, 20]) {
  test(`a merge that started ${delayMs} ms ago is recovered`, () =>
    withLossyCluster({ seed: 7, stores: 3, placement: { merge } }, async (cluster) => {
      const [survivor = assert.fail(), ...lost] = cluster.stores;
      await startBank(cluster, ["d"]);
      await cluster.until("a freeze", () => replicasOf(survivor).some((r) => r.isFrozen), 2);
      await cluster.env.clock.sleep(delayMs);
      await cluster.stop(...lost);
      await cluster.recover(lost);
      await checkBank(cluster);
    }));
}

test("a recovery that PD's and the survivor's crashes interrupt finishes when it is repeated", () =>
  withLossyCluster({ seed: 8, stores: 3 }, async (cluster) => {
    const [survivor = assert.fail(), ...lost] = cluster.stores;
    await startBank(cluster, ["b", "d", "f", "h"]);
    await cluster.stop(...lost);
    await cluster.beginRecovery(lost);
    const countNew = async () =>
      (await readRegions(survivor.node.data)).filter(({ peers }) => peers.length === 1).length;
    await cluster.until("a new region", async () => (await countNew()) > 0, 1);
    assert.ok((await countNew()) < 5);
    await Promise.all([cluster.stop(survivor), cluster.stopPd(cluster.pdNode)]);
    await cluster.startPd();
    cluster.start(survivor);
    await cluster.recover(lost);
    await checkBank(cluster);
  }));

test("a cluster that has lost PD and two of three stores is recovered", () =>
  withLossyCluster({ seed: 9, stores: 3 }, async (cluster) => {
    const [, ...lost] = cluster.stores;
    await startBank(cluster, ["d"]);
    await Promise.all([cluster.stop(...lost), cluster.stopPd()]);
    await cluster.startPd();
    assert.equal((await cluster.rebuildPd(lost)).ranges.length, 2);
    await cluster.recover(lost);
    await checkBank(cluster);
  }));
