// The scheduler with many regions, on stores that apply each step at once and report it later.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import {
  changePeers,
  encodeRegionKey,
  noStats,
  type Operator,
  type Region,
  type RegionStats,
  type StoreId,
} from "../../core/index.ts";
import { isOnStore } from "../../core/placement/shares.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createPlacementDriver } from "../pd.ts";
import { Regions } from "../regions.ts";
import { page } from "../testing/page.ts";

interface Layout {
  readonly stores: number;
  readonly regions: number;
  /** The stores of each region. The first leads. */
  readonly homes: (at: number) => readonly StoreId[];
  readonly stats?: (at: number) => RegionStats;
}

const reportMs = 250;
const copyMs = 2_000;
const sized = (kibibytes: number) => ({
  ...noStats,
  kibibytes,
  mebibytes: Math.ceil(kibibytes / 1024),
});
const around = (stores: number) => (at: number) =>
  [0, 1, 2].map((next) => 1 + ((at + next) % stores));
const keyOf = (at: number) => encodeRegionKey("memcomparable", Buffer.from(`${1e6 + at}`));
const customRule = {
  group_id: "pd",
  id: "default",
  role: "voter",
  count: 3,
  location_labels: ["rack"],
};

async function startCluster(env: Env, layout: Layout) {
  const merge = { regionBytesMax: 1 << 20, regionKeysMax: 10, splitIntervalMs: 0 };
  const engine = createMemoryEngine(env, {});
  const pd = await createPlacementDriver(env, {
    engine,
    clientUrls: [],
    placement: { replicas: 3, merge },
  });
  await pd.allocateIds(1_000);
  const seen = { transfers: 0, copies: 0, copiesAtOnce: 0, copiesOnOneStore: 0 };
  const all = Array.from({ length: layout.regions }, (_, at) => {
    const peers = layout
      .homes(at)
      .map((storeId) => ({ id: storeId, storeId, role: "voter" as const }));
    const region: Region = {
      id: at + 1,
      startKey: at === 0 ? Buffer.alloc(0) : keyOf(at),
      endKey: at === layout.regions - 1 ? null : keyOf(at + 1),
      epoch: { confVersion: 3, version: 1 },
      peers,
    };
    return {
      region,
      leader: peers[0]?.storeId ?? 0,
      term: 1,
      stats: layout.stats?.(at) ?? sized(65_536),
    };
  });
  const copying = new Map<number, readonly StoreId[]>();
  const tell = ({ leader, region, stats, term }: (typeof all)[number]) =>
    pd.report([region], leader, { term, pending: [...copying.keys()], stats });
  const faults = { down: new Set<StoreId>(), ignoresSteps: false, stallsCopies: false };
  const applyOperator = async (asked: Region, step: Operator) => {
    const one = all[asked.id - 1];
    seen.transfers += Number(step.type === "hand-over");
    if (faults.ignoresSteps || one?.region.epoch.confVersion !== asked.epoch.confVersion) return;
    if (step.type === "hand-over") {
      one.leader = one.region.peers.find(({ id }) => id === step.peer)?.storeId ?? 0;
      one.term += 1;
    } else one.region = changePeers(one.region, step) ?? one.region;
    // A new leader has no figures at first.
    env.clock.timer(
      reportMs,
      () => void tell(step.type === "hand-over" ? { ...one, stats: noStats } : one),
    );
    if (step.type === "add") {
      seen.copies += 1;
      const ends = [one.leader, step.peer.storeId];
      seen.copiesAtOnce = Math.max(seen.copiesAtOnce, copying.set(step.peer.id, ends).size);
      const counts = ends.map(
        (id) => [...copying.values()].filter((each) => each.includes(id)).length,
      );
      seen.copiesOnOneStore = Math.max(seen.copiesOnOneStore, ...counts);
      if (faults.stallsCopies) return;
    }
    env.clock.timer(copyMs, () => {
      if (step.type === "add") copying.delete(step.peer.id);
      void tell(one);
    });
  };
  const stores = Array.from({ length: layout.stores }, (_, at) => at + 1);
  for (const id of stores) {
    await pd.register({ id, address: `store-${id}`, statusAddress: "", labels: {} });
    pd.attach(id, { split: async () => undefined, applyOperator });
  }
  await pd.report(
    all.map(({ region }) => region),
    1,
  );
  await Promise.all(all.map(tell));
  void pd.run(new AbortController().signal);
  const on = (store: StoreId) => all.filter(({ region }) => isOnStore(region, store));
  return {
    all,
    faults,
    on,
    seen,
    stores,
    tell,
    async run(seconds: number) {
      for (let second = 0; second < seconds; second += 1) {
        for (const id of stores) if (!faults.down.has(id)) await pd.beat(id);
        await env.clock.sleep(1_000);
      }
    },
    ask: async (route: string, body?: object) =>
      assert.equal((await page(pd, route, body))[0], 200),
    leaders: () => stores.map((id) => all.filter(({ leader }) => leader === id).length),
    sizes: () =>
      stores.map((id) => on(id).reduce((sum, { stats }) => sum + (stats.kibibytes ?? 0), 0)),
  };
}

async function withCluster<Value>(
  layout: Layout,
  body: (cluster: Awaited<ReturnType<typeof startCluster>>) => Promise<Value>,
): Promise<Value> {
  const world = createSimulatedWorld(1);
  const life = world.process("pd");
  return await world.drive(startCluster(life.env, layout).then(body)).finally(() => life.kill());
}

const ledByTwo = (at: number) => (at % 2 === 0 ? [1, 2, 3] : [2, 1, 3]);

for (const trouble of ["no trouble", "a store that nothing can replace", "repairs switched off"]) {
  test(`with ${trouble}, idle rounds visit no more of 9,000 regions than of 1,500`, async ({
    mock,
  }) => {
    const stores = trouble === "repairs switched off" ? 4 : 3;
    const homes = trouble === "no trouble" ? around(3) : ledByTwo;
    const readsAt = (regions: number) =>
      withCluster({ stores, regions, homes }, async ({ ask, faults, run }) => {
        if (stores === 4) await ask("POST config", { "max-snapshot-count": 0 });
        if (homes === ledByTwo) {
          faults.down.add(3);
          await ask("DELETE store/3");
        }
        await run(10);
        // Repairs and balancing need the first for each region, and merges need the second.
        const spies = (["reportedRegion", "smallSizeOf"] as const).map((name) =>
          mock.method(Regions.prototype, name),
        );
        await run(3);
        mock.restoreAll();
        return spies.reduce((sum, spy) => sum + spy.mock.callCount(), 0);
      });
    const [few, many] = [await readsAt(1_500), await readsAt(9_000)];
    assert.ok(few > 0 && many < 1.5 * few, `${few} and ${many} reads`);
  });
}

test("a changed region is repaired without waiting for the patrol", () =>
  withCluster({ stores: 3, regions: 6_000, homes: around(3) }, async ({ all, run, seen, tell }) => {
    await run(2);
    const last = all.at(-1);
    assert.ok(last !== undefined);
    last.region = changePeers(last.region, { type: "remove", peer: 1 }) ?? last.region;
    await tell(last);
    await run(1);
    assert.equal(seen.copies, 1);
  }));

test("a store among many gets over 100 leaders a second back after an eviction", () =>
  withCluster({ stores: 30, regions: 12_000, homes: around(30) }, async ({ ask, leaders, run }) => {
    await ask("POST schedulers/balance-leader-scheduler", { delay: 4 });
    await ask("POST schedulers", { name: "evict-leader-scheduler", store_id: 7 });
    await run(3);
    assert.equal(leaders()[6], 0);
    await ask("DELETE schedulers/evict-leader-scheduler");
    await run(5);
    assert.ok((leaders()[6] ?? 0) > 300, `${leaders()}`);
  }));

test("transfers that do not complete hold back further ones", () =>
  withCluster({ stores: 3, regions: 900, homes: ledByTwo }, async ({ ask, faults, run, seen }) => {
    faults.ignoresSteps = true;
    await run(1);
    assert.equal(seen.transfers, 64);
    await ask("POST schedulers", { name: "evict-leader-scheduler", store_id: 1 });
    await run(2);
    assert.equal(seen.transfers, 32 + 128);
  }));

const mixtures: Record<string, (at: number) => number> = {
  "a few full ones among empty ones": (at) => (at >= 88 ? 4_096 : 1),
  "one large one among small ones": (at) => (at === 50 ? 25_000 : 900),
  "sizes from 1 KiB to 128 MiB": (at) => 2 ** ((at * 7) % 18),
};

for (const rules of ["the default rule", "a custom rule"]) {
  test(`under ${rules}, over 100 leaders a second return to a store, and none moves twice`, () =>
    withCluster(
      { stores: 3, regions: 3_000, homes: ledByTwo },
      async ({ ask, leaders, run, seen }) => {
        if (rules === "a custom rule") await ask("POST config/rule", customRule);
        await run(8);
        assert.ok(seen.transfers > 800, `${seen.transfers} transfers`);
        await run(4);
        assert.deepEqual([leaders(), seen.transfers], [[1_000, 1_000, 1_000], 1_000]);
      },
    ));

  test(`under ${rules}, a surplus voter leaves, although peer counts and bytes disagree`, () => {
    const homes = [
      [1, 2, 3, 4],
      ...[3, 3, 4, 4].map((leader) => [leader, 5, 6]),
      ...Array.from({ length: 10 }, () => [5, 6, 1]),
      [5, 6, 2],
    ];
    const layout = {
      stores: 6,
      regions: homes.length,
      homes: (at: number) => homes[at] ?? [],
      stats: (at: number) => sized(at === homes.length - 1 ? 65_536 : 1_024),
    };
    return withCluster(layout, async ({ all, ask, run, seen }) => {
      await ask("POST config", { "region-schedule-limit": 0, "leader-schedule-limit": 0 });
      if (rules === "a custom rule") await ask("POST config/rule", customRule);
      await run(10);
      const stores = all[0]?.region.peers.map(({ storeId }) => storeId);
      assert.deepEqual([stores, seen.transfers], [[1, 3, 4], 0]);
    });
  });

  for (const [mixture, sizeAt] of Object.entries(mixtures)) {
    const layout = {
      stores: 4,
      regions: 100,
      homes: around(3),
      stats: (at: number) => sized(sizeAt(at)),
    };
    test(`under ${rules}, a fourth store gets its share of the bytes of regions with ${mixture}`, () =>
      withCluster(layout, async ({ all, ask, on, run, seen, sizes, tell }) => {
        if (rules === "a custom rule") await ask("POST config/rule", customRule);
        await run(50);
        assert.ok(Math.min(...sizes()) > 0.9 * Math.max(...sizes()), `${sizes()}`);
        assert.equal(seen.copiesAtOnce, 8);
        const { copies } = seen;
        assert.ok(copies <= 1.1 * on(4).length, `${copies} copies for ${on(4).length} replicas`);
        // Estimates that waver move next to nothing.
        for (let turn = 0; turn < 6; turn += 1) {
          for (const [at, one] of all.entries()) {
            one.stats = sized(Math.round(sizeAt(at) * ((at + turn) % 2 === 0 ? 1 : 0.98)));
            await tell(one);
          }
          await run(2);
        }
        assert.ok(seen.copies <= copies + 3, `${seen.copies - copies} more copies`);
      }));
  }
}

test("one store's limit does not slow the moves to another", () =>
  withCluster({ stores: 5, regions: 60, homes: around(3) }, async ({ ask, on, run }) => {
    await ask("POST store/4/limit", { rate: 6 });
    await run(28);
    assert.equal(on(4).length, 3);
    assert.ok(on(5).length >= 36, `${on(5).length}`);
  }));

test("a store limit with a TTL ends by itself", () =>
  withCluster({ stores: 4, regions: 20, homes: around(3) }, async ({ ask, on, run }) => {
    await ask("POST stores/limit?ttlSecond=10", { rate: 1, type: "remove-peer" });
    await run(9);
    assert.equal(on(4).length, 3);
    await run(15);
    assert.equal(on(4).length, 15);
  }));

test("a store that follows all written regions gives some away, and does not get them back", () => {
  const write = { bytes: 0, keys: 1_000, queries: 1_000, hotDegree: 5 };
  // No leader is busy, and store 6 has over twice the writes of any other.
  const homes = (at: number) => (at < 5 ? [...around(5)(at).slice(0, 2), 6] : around(6)(at));
  const stats = (at: number) => (at < 5 ? { ...sized(100), write } : sized(65_536));
  return withCluster(
    { stores: 6, regions: 17, homes, stats },
    async ({ on, run, seen, stores }) => {
      await run(90);
      const { copies } = seen;
      await run(60);
      const written = stores.map((id) => on(id).filter((one) => one.stats.write === write).length);
      assert.deepEqual([written.sort(), seen.copies], [[2, 2, 2, 3, 3, 3], copies]);
    },
  );
});

test("repairs on many stores run in parallel, within each store's limit", () =>
  withCluster({ stores: 20, regions: 200, homes: around(20) }, async ({ ask, on, run, seen }) => {
    await ask("POST config", { "max-snapshot-count": 2, "region-schedule-limit": 0 });
    for (const store of [5, 15]) await ask(`DELETE store/${store}`);
    await run(25);
    assert.ok(seen.copiesAtOnce > 8, `${seen.copiesAtOnce} copies at once`);
    assert.equal(seen.copiesOnOneStore, 2);
    assert.deepEqual([on(5), on(15)], [[], []]);
  }));

test("balancing does not use up the limit of repairs", () =>
  withCluster({ stores: 4, regions: 200, homes: around(3) }, async ({ all, ask, run, tell }) => {
    await ask("POST config", { "replica-schedule-limit": 1 });
    // This staggers the moves, so that some are always running.
    await ask("POST store/4/limit", { rate: 120 });
    await run(3);
    const [first] = all;
    assert.ok(first !== undefined);
    first.region = changePeers(first.region, { type: "remove", peer: 2 }) ?? first.region;
    await tell(first);
    await run(5);
    assert.equal(first.region.peers.length, 3);
  }));

test("a copy whose leader has gone silent does not hold up other repairs", () =>
  withCluster(
    { stores: 6, regions: 2, homes: (at) => around(6)(3 * at) },
    async ({ ask, faults, on, run }) => {
      await ask("POST config", { "replica-schedule-limit": 1 });
      faults.down.add(1);
      await run(5);
      await ask("DELETE store/2");
      await run(4);
      await ask("DELETE store/6");
      await run(6);
      assert.deepEqual([on(2).length, on(6).length], [1, 0]);
    },
  ));

test("under a custom rule, repairs that wait for their limits do not hold up an eviction", () =>
  withCluster(
    { stores: 64, regions: 256, homes: around(64) },
    async ({ ask, faults, leaders, run }) => {
      faults.stallsCopies = true;
      await ask("POST config/rule", customRule);
      await ask("POST config", {
        "max-snapshot-count": 1,
        "region-schedule-limit": 0,
        "leader-schedule-limit": 0,
      });
      for (const store of [5, 15]) await ask(`DELETE store/${store}`);
      await run(2);
      await ask("POST schedulers", { name: "evict-leader-scheduler", store_id: 40 });
      await run(2);
      assert.equal(leaders()[39], 0);
    },
  ));
