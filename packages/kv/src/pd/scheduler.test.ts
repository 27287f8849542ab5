// The scheduler with delayed region heartbeats. Evenly spread regions must stay where they are.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { changePeers, type Operator, type Region, type StoreId } from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import { createMemoryEngine } from "../engine/memory.ts";
import { OperatorStatus } from "../proto/pdpb/region.ts";
import { GetOperatorRequest, ScatterRegionRequest } from "../proto/pdpb.ts";
import { copied } from "../store/testing/store-world.ts";
import { createPlacementDriver, type LocalPlacementDriver } from "./pd.ts";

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
    const pending = this.isCatchingUp ? followers.map(({ id }) => id) : [];
    await this.#pd.report([one.region], one.leader, { term: one.term, pending });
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
  const settle = async (forMs = settledAfterMs) => {
    const over = new AbortController();
    const running = pd.run(over.signal);
    const end = env.clock.monotonic() + forMs;
    for (; env.clock.monotonic() < end; await env.clock.sleep(1_000)) {
      for (const id of stores) await pd.beat(id);
    }
    over.abort();
    await running;
  };
  const ask = (method: string, path: string, body = "") => {
    return pd.page({ method, path: `/pd/api/v1/${path}`, body });
  };
  return { ask, pd, reports, settle };
}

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
    await settle(10_000);
    assert.equal((await offline()).count, regionCount);
    await ask("POST", "config/schedule", '{"replica-schedule-limit":64}');
    await settle();
    assert.equal((await offline()).count, 0);
  };
  await world.drive(play());
});
