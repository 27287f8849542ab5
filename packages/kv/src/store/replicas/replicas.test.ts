import assert from "node:assert/strict";
import { test } from "node:test";
import { errorCode } from "@sampan/env";
import { splitRegion } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { FailingStores, first, playStores } from "./testing/failing-stores.ts";

const seeds = 5;

async function playSeeds(options: Parameters<typeof playStores>[1]) {
  const total = { written: 0, splits: 0, jointSplits: 0, moves: 0 };
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      const { jointSplits, moves, splits, written } = await playStores(seed, options);
      total.written += written.size;
      total.splits += splits;
      total.jointSplits += jointSplits;
      total.moves += moves;
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  assert.ok(total.written > 50 * seeds, `only ${total.written} writes were answered`);
  assert.ok(total.splits > 2 * seeds, `only ${total.splits} splits`);
  return total;
}

test("replicated regions: splits lose nothing, despite crashes and message loss", async () => {
  await playSeeds({ count: 3, isMoved: false });
});

test("replicated regions: moves between stores lose nothing", async () => {
  const { jointSplits, moves } = await playSeeds({ count: 5, isMoved: true });
  assert.ok(moves > 10 * seeds, `only ${moves} changes of peers`);
  assert.ok(jointSplits > 0, "no region was split in a joint state");
});

test("replicated regions: a write that was decided before a split changes nothing", async () => {
  const stores = new FailingStores(1);
  const { clock } = stores.env;
  stores.network.isCalm = true;
  await stores.world.drive(
    (async () => {
      await stores.start();
      await clock.sleep(5_000);
      const leader = stores.all.find(({ replicas }) => {
        return replicas?.group(first.id)?.node.status.role === "leader";
      });
      const replicas = leader?.replicas;
      assert.ok(replicas);
      const parts = splitRegion(
        first,
        [Buffer.from("m")],
        [{ regionId: 2, peerIds: [21, 22, 23] }],
      );
      assert.ok(parts.ok);
      const batch = createWriteBatch();
      batch.put("default", Buffer.from("za"), Buffer.from("late"));
      const split = replicas.split(first, parts.value);
      const late = replicas.write(first, batch);
      const isStale = (error: unknown) => errorCode(error) === "stale-region";
      await Promise.all([split, assert.rejects(late, isStale)]);
      assert.equal(await leader.node.data.get("default", Buffer.from("za"), null), null);
      stores.end();
    })(),
  );
});

test("replicated regions: leadership is not transferred to a store that is down", async () => {
  const stores = new FailingStores(1);
  const { clock } = stores.env;
  stores.network.isCalm = true;
  const play = async () => {
    await stores.start();
    await clock.sleep(5_000);
    const roleOf = ({ replicas }: (typeof stores.all)[0]) => {
      return replicas?.group(first.id)?.node.status.role;
    };
    const leader = stores.all.find((store) => roleOf(store) === "leader")?.replicas;
    const gone = stores.all.find((store) => roleOf(store) === "follower");
    assert.ok(leader && gone !== undefined);
    const peer = gone.replicas?.group(first.id)?.node.status.id ?? 0;
    gone.replicas = null;
    gone.node.life.kill();
    await clock.sleep(1_500);
    leader.handOver(first.id, peer);
    const batch = createWriteBatch();
    batch.put("default", Buffer.from("za"), Buffer.from("soon"));
    const startMs = clock.monotonic();
    await leader.write(first, batch);
    assert.ok(clock.monotonic() - startMs < 300, "the region was without a leader");
    stores.end();
  };
  await stores.world.drive(play());
});

test("replicated regions: a new region's election does not wait for busy followers", async () => {
  const stores = new FailingStores(1);
  const { clock } = stores.env;
  stores.network.isCalm = true;
  for (const { node } of stores.all) for (const disk of [node.data, node.logs]) disk.setDelay(0);
  const leaderOf = (id: number) => {
    return stores.all.find(({ replicas }) => replicas?.group(id)?.node.status.role === "leader");
  };
  const play = async () => {
    await stores.start();
    await clock.sleep(5_000);
    const leader = leaderOf(first.id)?.replicas;
    const parts = splitRegion(first, [Buffer.from("m")], [{ regionId: 2, peerIds: [21, 22, 23] }]);
    assert.ok(leader && parts.ok);
    const split = leader.split(first, parts.value);
    // The next entry tells the followers that the split is committed, and that more is to come.
    while (leader.group(first.id)?.proposals.hasQueued) await clock.sleep(0);
    const late = leader.write(first, createWriteBatch());
    await Promise.all([split, assert.rejects(late, { code: "stale-region" })]);
    await clock.sleep(15);
    assert.ok(leaderOf(2));
    stores.end();
  };
  await stores.world.drive(play());
});
