// The scheduler with delayed region heartbeats. Evenly spread regions must stay where they are.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import {
  changePeers,
  noStats,
  type Operator,
  type Region,
  type RegionStats,
  type StoreId,
} from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { OperatorStatus } from "../../proto/pdpb/region.ts";
import { GetOperatorRequest, ScatterRegionRequest } from "../../proto/pdpb.ts";
import { copied } from "../../store/testing/store-world.ts";
import { createPlacementDriver, type LocalPlacementDriver } from "../pd.ts";
import type { DiskUsage } from "../stores.ts";

const stores: readonly StoreId[] = [1, 2, 3, 4];
const regionCount = 13;
const settledAfterMs = 60_000;

/** The stores' regions. Their leaders apply operators immediately and report them later. */
class SlowReports {
  readonly #regions = new Map<number, { region: Region; leader: StoreId; term: number }>();
  readonly #pd: LocalPlacementDriver;
  readonly #later: (tell: () => void) => void;
  moves = 0;
  /** The target stores of leader transfers. */
  readonly heirs = new Set<StoreId | undefined>();
  /** While this is true, every follower is reported as catching up, as just after a split. */
  isCatchingUp = false;
  /** The peers on this store are always reported as catching up. */
  stalled: StoreId | null = null;
  readonly stats = new Map<number, RegionStats>();

  constructor(pd: LocalPlacementDriver, later: (tell: () => void) => void) {
    this.#pd = pd;
    this.#later = later;
    for (let id = 1; id <= regionCount; id++) {
      const peers = [1, 2, 3].map((storeId) => {
        return { id: 10 * id + storeId, storeId, role: "voter" as const };
      });
      const startKey = id === 1 ? Buffer.alloc(0) : Buffer.of(id);
      const endKey = id === regionCount ? null : Buffer.of(id + 1);
      const region = { id, startKey, endKey, epoch: { confVersion: 3, version: 1 }, peers };
      this.#regions.set(id, { region, leader: 1 + (id % 3), term: 5 });
    }
  }

  get all(): readonly Region[] {
    return [...this.#regions.values()].map(({ region }) => region);
  }

  async tell(id: number): Promise<void> {
    const one = this.#regions.get(id);
    assert.ok(one !== undefined);
    const followers = one.region.peers.filter(({ storeId }) => storeId !== one.leader);
    const pending = followers
      .filter(({ storeId }) => this.isCatchingUp || storeId === this.stalled)
      .map(({ id }) => id);
    await this.#pd.report([one.region], one.leader, {
      term: one.term,
      pending,
      stats: this.stats.get(id),
    });
  }

  readonly applyOperator = async (asked: Region, order: Operator): Promise<void> => {
    const one = this.#regions.get(asked.id);
    if (one?.region.epoch.confVersion !== asked.epoch.confVersion) return;
    this.moves += 1;
    if (order.type === "hand-over") {
      const heir = one.region.peers.find(({ id }) => id === order.peer);
      this.heirs.add(heir?.storeId);
      Object.assign(one, { leader: heir?.storeId, term: one.term + 1 });
    } else one.region = changePeers(one.region, order) ?? one.region;
    this.#later(() => void this.tell(asked.id));
  };
}

async function startPd(env: Env, engine: Engine, delayMs: number) {
  const options = { engine, clientUrls: ["http://pd"], placement: { replicas: 3 } };
  const pd = await createPlacementDriver(env, options);
  await pd.allocateIds(1_000);
  const reports = new SlowReports(pd, (tell) => env.clock.timer(delayMs, tell));
  for (const id of stores) {
    await pd.register({ id, address: `store-${id}`, statusAddress: "", labels: {} });
    pd.attach(id, { split: async () => undefined, applyOperator: reports.applyOperator });
  }
  await pd.report(reports.all, 1, { term: 1, pending: [] });
  for (const { id } of reports.all) await reports.tell(id);
  const disks = new Map<StoreId, DiskUsage>();
  const slowScores = new Map<StoreId, number>();
  const settle = async (forMs = settledAfterMs) => {
    const over = new AbortController();
    const running = pd.run(over.signal);
    const end = env.clock.monotonic() + forMs;
    for (; env.clock.monotonic() < end; await env.clock.sleep(1_000)) {
      for (const id of stores) await pd.beat(id, disks.get(id), slowScores.get(id));
    }
    over.abort();
    await running;
  };
  const ask = (method: string, path: string, body = "") => {
    return pd.page({ method, path: `/pd/api/v1/${path}`, body });
  };
  const read = async (path: string) => JSON.parse((await ask("GET", path)).body);
  const post = async (path: string, json: object) =>
    (await ask("POST", path, JSON.stringify(json))).status;
  /** Returns a figure of each store's status. */
  const each = async (figure: string): Promise<readonly unknown[]> => {
    return await Promise.all(stores.map(async (id) => (await read(`store/${id}`)).status[figure]));
  };
  const wait = (ms: number) => env.clock.sleep(ms);
  return { ask, disks, each, pd, post, read, reports, settle, slowScores, wait };
}

function withScheduler(body: (started: Awaited<ReturnType<typeof startPd>>) => Promise<void>) {
  const world = createSimulatedWorld(1);
  return world.drive(startPd(world.env, createMemoryEngine(world.env, {}), 100).then(body));
}

function disk(usedPercent: number, isFull = false): DiskUsage {
  return { capacity: 100n << 30n, available: BigInt(100 - usedPercent) << 30n, isFull };
}

test("a store with a hung disk gets no peers, and one with a slow disk no leaders", () =>
  withScheduler(async ({ reports, settle, slowScores }) => {
    const hasPeers = () =>
      reports.all.some(({ peers }) => peers.some((each) => each.storeId === 4));
    slowScores.set(4, 100);
    await settle(10_000);
    assert.equal(hasPeers(), false);
    slowScores.set(4, 81);
    await settle();
    assert.equal(hasPeers(), true);
    assert.equal(reports.heirs.has(4), false);
    slowScores.clear();
    await settle();
    assert.equal(reports.heirs.has(4), true);
  }));

for (const delayMs of [100, 600, 1_000]) {
  test(`scheduling converges when reports take ${delayMs} ms`, async () => {
    const world = createSimulatedWorld(1);
    const { env } = world;
    const play = async () => {
      const { reports, settle } = await startPd(env, createMemoryEngine(env, {}), delayMs);
      await settle();
      const { moves } = reports;
      assert.ok(moves > 0, "the fourth store is given nothing");
      await settle();
      assert.equal(reports.moves - moves, 0, "regions go on moving");
    };
    await world.drive(play());
  });
}

test("an evicted store has no leaders, even after a PD restart, until the eviction ends", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const name = "evict-leader-scheduler";
  const play = async () => {
    const engine = createMemoryEngine(env, {});
    const before = await startPd(env, engine, 100);
    const post = async (body: string) => (await before.ask("POST", "schedulers", body)).status;
    for (const bad of ["", "null", '{"name":"other","store_id":2}', `{"name":"${name}"}`]) {
      assert.equal(await post(bad), 400);
    }
    assert.equal(await post(JSON.stringify({ name, store_id: 9 })), 404);
    assert.equal(await post(JSON.stringify({ name, store_id: 2 })), 200);

    const { ask, reports, settle } = await startPd(env, engine, 100);
    const read = async (path: string) => JSON.parse((await ask("GET", path)).body);
    assert.deepEqual((await read("schedulers")).at(-1), name);
    await settle();
    assert.equal((await read("store/2")).status.leader_count, 0);
    assert.ok(!reports.heirs.has(2), "the evicted store was asked to lead");

    assert.equal((await ask("DELETE", `schedulers/${name}-1`)).status, 404);
    assert.equal((await ask("DELETE", `schedulers/${name}-2`)).status, 200);
    await settle();
    assert.ok((await read("store/2")).status.leader_count > 0);
    const after = await startPd(env, engine, 100);
    assert.ok(!(await after.ask("GET", "schedulers")).body.includes(name));
  };
  await world.drive(play());
});

test("a scatter spreads its own peers and leaders evenly, and waits for peers that are behind", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const play = async () => {
    const { ask, pd, reports, settle } = await startPd(env, createMemoryEngine(env, {}), 100);
    await settle();
    const spread = async () => {
      const stats = JSON.parse((await ask("GET", "stats/region?end_key=%05")).body);
      return [stats.store_peer_count, stats.store_leader_count];
    };
    const even = [3, 1].map((count) => Object.fromEntries(stores.map((id) => [id, count])));
    const header = { clusterId: pd.clusterId };
    const call = { signal: new AbortController().signal };
    const { GetOperator, ScatterRegion } = pd.handlers.PD;
    const regionsId = [1n, 2n, 3n, 4n];
    const scatter = () =>
      ScatterRegion?.(copied(ScatterRegionRequest, { header, group: "t", regionsId }), call);
    const status = async () =>
      (await GetOperator?.(copied(GetOperatorRequest, { header, regionId: 1n }), call))?.status;
    assert.notDeepEqual((await spread())[0], even[0]);
    await scatter();
    await settle();
    assert.deepEqual([await spread(), await status()], [even, OperatorStatus.success]);

    // As after a split, one store has most leaders, and no follower can take one yet.
    const own = reports.all.slice(0, regionsId.length);
    reports.isCatchingUp = true;
    for (const region of own) {
      const peer = region.peers.find(({ storeId }) => storeId === 1);
      if (peer !== undefined)
        await reports.applyOperator(region, { type: "hand-over", peer: peer.id });
      await reports.tell(region.id);
    }
    await scatter();
    await settle(5_000);
    assert.equal(await status(), OperatorStatus.running);
    reports.isCatchingUp = false;
    for (const { id } of own) await reports.tell(id);
    await settle(10_000);
    assert.deepEqual([await spread(), await status()], [even, OperatorStatus.success]);
  };
  await world.drive(play());
});

test("a limit of 0 or a pause stops only that kind of balancing, across PD restarts", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const play = async () => {
    const engine = createMemoryEngine(env, {});
    const before = await startPd(env, engine, 100);
    const limit = await before.ask("POST", "config", '{"schedule.region-schedule-limit":0}');
    const pause = await before.ask("POST", "schedulers/balance-leader-scheduler", '{"delay":30}');
    assert.deepEqual([limit.status, pause.status], [200, 200]);

    const { ask, reports, settle } = await startPd(env, engine, 100);
    const status = async (id: StoreId) => JSON.parse((await ask("GET", `store/${id}`)).body).status;
    for (const region of reports.all) {
      await reports.applyOperator(region, { type: "hand-over", peer: 10 * region.id + 1 });
    }
    await settle(20_000);
    assert.equal(reports.moves, regionCount);
    await settle(30_000);
    assert.ok((await status(1)).leader_count <= 5, "the pause has not ended");
    assert.equal((await status(4)).region_count, 0);
    await ask("POST", "config?ttlSecond=60", '{"region-schedule-limit":1}');
    await settle(10_000);
    assert.ok((await status(4)).region_count > 0);
  };
  await world.drive(play());
});

test("a replica-schedule-limit of 0 leaves the peers of an offline store where they are", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const play = async () => {
    const { ask, settle } = await startPd(env, createMemoryEngine(env, {}), 100);
    const offline = async () => JSON.parse((await ask("GET", "regions/check/offline-peer")).body);
    await ask("POST", "config/schedule", '{"replica-schedule-limit":0}');
    await ask("DELETE", "store/1");
    assert.equal((await ask("DELETE", "stores/remove-tombstone")).status, 200);
    await settle(10_000);
    assert.equal((await offline()).count, regionCount);
    await ask("POST", "config/schedule", '{"replica-schedule-limit":64}');
    await settle();
    assert.equal((await offline()).count, 0);
    await settle();
    const tombstones = async () => JSON.parse((await ask("GET", "stores?state=2")).body).count;
    assert.equal(await tombstones(), 1);
    await ask("DELETE", "stores/remove-tombstone");
    assert.equal(await tombstones(), 0);
  };
  await world.drive(play());
});

const customRule = {
  group_id: "pd",
  id: "default",
  role: "voter",
  count: 3,
  location_labels: ["rack"],
};

for (const rules of ["the default rule", "a custom rule"]) {
  const begin = (post: (path: string, json: object) => Promise<number>) =>
    rules === "a custom rule" ? post("config/rule", customRule) : 200;

  test(`under ${rules}, replicas leave a store before it is full, and return once it has space`, () =>
    withScheduler(async ({ disks, each, post, settle }) => {
      assert.equal(await begin(post), 200);
      for (const id of stores) disks.set(id, disk(id === 2 ? 85 : 20));
      await settle(30_000);
      assert.deepEqual(await each("region_count"), [13, 0, 13, 13]);
      assert.deepEqual(await each("available"), ["80GiB", "15GiB", "80GiB", "80GiB"]);
      disks.set(2, disk(75));
      await settle(5_000);
      assert.equal((await each("region_count"))[1], 0);
      // Disks that are about equally full are no reason to stop balancing.
      for (const id of stores) disks.set(id, disk(88 + id));
      await settle(30_000);
      assert.ok(Number((await each("region_count"))[1]) >= 9);
    }));

  test(`under ${rules}, a full store gets no replica, even for a repair, and no leader`, () =>
    withScheduler(async ({ ask, disks, each, post, settle }) => {
      await begin(post);
      for (const id of [2, 4]) disks.set(id, disk(99, true));
      await ask("DELETE", "store/1");
      await settle(10_000);
      assert.deepEqual(await each("region_count"), [13, 13, 13, 0]);
      assert.equal((await each("leader_count"))[1], 0);
    }));

  test(`under ${rules}, balancing follows the stores' weights, and then stops`, () =>
    withScheduler(async ({ each, post, reports, settle }) => {
      await begin(post);
      assert.equal(await post("store/1/weight", { leader: 0, region: 0.25 }), 200);
      await settle(30_000);
      const { moves } = reports;
      await settle(5_000);
      assert.deepEqual([await each("region_count"), reports.moves], [[3, 12, 12, 12], moves]);
      assert.equal((await each("leader_count"))[0], 0);
    }));
}

test("learners that wait on a full store do not stop the repair of other regions", () =>
  withScheduler(async ({ ask, pd, post, reports, settle }) => {
    await pd.register({ id: 5, address: "store-5", statusAddress: "", labels: {} });
    const rule = { group_id: "pd", id: "far", role: "learner", count: 1 };
    assert.equal(await post("config/rule", rule), 200);
    reports.stalled = 5;
    for (const region of reports.all) {
      const peer = { id: 10 * region.id + 5, storeId: 5 };
      await reports.applyOperator(region, { type: "add", peer });
    }
    await ask("DELETE", "store/1");
    for (let second = 0; second < 20; second++) {
      await pd.beat(5, disk(99, true));
      await settle(1_000);
    }
    assert.ok(reports.all.every(({ peers }) => peers.some(({ storeId }) => storeId === 4)));
  }));

test("a store limit spaces out the peers that a store gets", () =>
  withScheduler(async ({ each, post, read, settle }) => {
    assert.equal(await post("store/4/limit", { rate: 0 }), 400);
    await post("stores/limit", { rate: 6, type: "add-peer" });
    assert.equal((await read("stores/limit"))[4]["add-peer"], 6);
    await settle(25_000);
    assert.equal((await each("region_count"))[3], 3);
  }));

test("operators move a region's peers and leader, and can be listed and cancelled", () =>
  withScheduler(async ({ ask, post, read, settle }) => {
    await post("schedulers/all", { delay: 600 });
    const add = (name: string, region_id: number, more: object) =>
      post("operators", { name, region_id, ...more });
    const place = async (id: number) => {
      const { leader, peers } = await read(`region/id/${id}`);
      return [leader.store_id, peers.map(({ store_id }: { store_id: number }) => store_id)];
    };
    assert.equal(await add("transfer-leader", 1, { to_store_id: 4 }), 400);
    assert.equal(await add("add-peer", 1, { store_id: 9 }), 409);
    assert.equal(await add("remove-peer", 99, { store_id: 1 }), 404);
    assert.equal(await add("transfer-leader", 1, { to_store_id: 3 }), 200);
    assert.equal(await add("remove-peer", 1, { store_id: 1 }), 409);
    await add("transfer-peer", 2, { from_store_id: 3, to_store_id: 4 });
    await add("transfer-region", 3, {
      to_store_ids: [2, 3, 4],
      peer_roles: ["voter", "voter", "leader"],
    });
    await add("add-peer", 4, { store_id: 4 });
    assert.equal((await read("operators?kind=leader")).length, 1);
    assert.match(await read("operators/2"), /RUNNING.*transfer-peer/);
    assert.equal((await ask("DELETE", "operators/4")).status, 200);
    await settle(10_000);
    assert.deepEqual(await Promise.all([1, 2, 3, 4].map(place)), [
      [3, [1, 2, 3]],
      [1, [1, 2, 4]],
      [4, [2, 3, 4]],
      [2, [1, 2, 3]],
    ]);
    assert.deepEqual(await read("operators"), []);
    assert.match(await read("operators/2"), /SUCCESS.*transfer-peer/);
    assert.match(await read("operators/4"), /CANCEL.*add-peer/);
    assert.equal((await read("operators/records")).length, 4);
    assert.deepEqual(await read("operators/records?from=99999999999"), []);
    const heldBy4 = async (type: string) =>
      (await read(`regions/store/4?type=${type}`)).regions.map(({ id }: { id: number }) => id);
    assert.deepEqual(await Promise.all(["all", "leader", "follower", "learner"].map(heldBy4)), [
      [2, 3],
      [3],
      [2],
      [],
    ]);
  }));

test("hot regions that one store leads are spread over all stores, and stay there", () =>
  withScheduler(async ({ post, read, reports, settle }) => {
    const flow = { bytes: 0, keys: 10_000, queries: 10_000, hotDegree: 5 };
    for (const id of [3, 6, 9, 12]) {
      reports.stats.set(id, { ...noStats, read: flow });
      await reports.tell(id);
    }
    const rates = async () => (await read("hotspot/stores"))["query-read-rate"];
    await post("schedulers/all", { delay: 10 });
    await settle(8_000);
    assert.equal((await read("hotspot/regions/read")).as_leader[1].regions_count, 4);
    await settle(120_000);
    const { moves } = reports;
    await settle();
    assert.deepEqual(
      [await rates(), reports.moves],
      [{ 1: 1000, 2: 1000, 3: 1000, 4: 1000 }, moves],
    );
  }));

test("a silent store has no load, and what it reported as a leader no longer counts", () =>
  withScheduler(async ({ pd, read, reports, wait }) => {
    const flow = { bytes: 0, keys: 1_000, queries: 1_000, hotDegree: 0 };
    // Store 1 leads region 3, and store 2 leads region 1.
    for (const id of [1, 3]) {
      reports.stats.set(id, { ...noStats, read: flow, write: flow });
      await reports.tell(id);
    }
    const rates = async (kind: string) => (await read("hotspot/stores"))[`query-${kind}-rate`];
    assert.deepEqual(await rates("write"), { 1: 200, 2: 200, 3: 200 });
    await wait(30_000);
    for (const id of [2, 3, 4]) await pd.beat(id);
    assert.deepEqual(await rates("write"), { 2: 100, 3: 100 });
    assert.deepEqual(await rates("read"), { 2: 100, 3: 0 });
  }));
