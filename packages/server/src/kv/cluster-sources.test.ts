import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { StoreHealth } from "@sampan/kv/client";
import { noFlow, noStats } from "@sampan/kv/core";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { StateReader } from "@sampan/kv/health";
import { createPlacementDriver } from "@sampan/kv/pd";
import { createClusterSources } from "./cluster-sources.ts";

const storeOf = (id: bigint, state: StoreHealth["state"], isReachable: boolean): StoreHealth => ({
  ...{ id, state, address: "", version: "", labels: [], lastHeartbeatMs: null },
  ...{ regions: 0, leaders: 0, disk: null, details: { bytes: 0, isEvicted: false, isReachable } },
});
const healthOf = (stores: readonly StoreHealth[]) => async () => ({
  clusterId: 1n,
  members: [],
  regions: { count: 0, withoutQuorum: 0, isComplete: true },
  stores,
});

const sourcesOf = (callApi: StateReader["callApi"], hideKeys = false) =>
  createClusterSources(
    { callApi, health: () => Promise.reject(new Error("timed out")) },
    { hideKeys },
  );

test("a store is drained through PD's API, and keys can be hidden", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const run = async () => {
    const pd = await createPlacementDriver(env, {
      engine: createMemoryEngine(env, {}),
      clientUrls: [],
    });
    const health = healthOf([storeOf(1n, "up", true), storeOf(2n, "up", true)]);
    const { store } = createClusterSources({ callApi: pd.page, health });
    await pd.register({ id: 1, address: "s:1", statusAddress: "", labels: {} });
    const key = Buffer.from("secret");
    const region = (id: number, startKey: Buffer, endKey: Buffer | null) => {
      const peers = [{ id: 10 + id, storeId: 1, role: "voter" }] as const;
      return { id, startKey, endKey, peers, epoch: { confVersion: 1, version: 1 } };
    };
    const stats = { ...noStats, write: { ...noFlow, queries: 50 } };
    await pd.report([region(1, Buffer.alloc(0), key), region(2, key, null)], 1, {
      term: 1,
      pending: [],
      stats,
    });
    const stop = new AbortController();
    const running = pd.run(stop.signal);
    await env.clock.sleep(8_000);
    await pd.beat(1);
    await env.clock.sleep(3_000);
    stop.abort();
    await running;
    assert.match(JSON.stringify(await store.heatMap("writes", "hour")), /secret/);
    const hidden = await sourcesOf(pd.page, true).store.heatMap("writes", "hour");
    assert.deepEqual(hidden.ok && hidden.value.ranges[1], {
      region_ids: [2],
      more_regions: false,
      leader_stores: [1],
    });

    const kinds = async () => {
      const moves = await store.moves();
      return moves.ok && moves.value.stores.map(({ kind }) => kind);
    };
    for (const [set, kind] of [
      [store.setRemoving, "removing"],
      [store.setEvicted, "evicting"],
    ] as const) {
      assert.ok((await set(1, true)).ok);
      assert.deepEqual(await kinds(), [kind]);
      assert.ok((await set(1, false)).ok && (await set(1, false)).ok);
      assert.deepEqual(await kinds(), []);
      for (const isOn of [true, false]) {
        const error = { kind: "not-found", message: "store 9 not found" };
        assert.deepEqual(await set(9, isOn), { ok: false, error });
      }
    }
  };
  await world.drive(run());
});

test("a store that is being drained counts as up while it responds", async () => {
  const stores = [
    storeOf(1n, "up", true),
    storeOf(2n, "offline", true),
    storeOf(3n, "offline", false),
    storeOf(4n, "disconnected", false),
  ];
  const { kv } = createClusterSources({
    callApi: async () => null,
    health: healthOf(stores),
  });
  assert.equal((await kv.read()).status.cluster?.stores_up, 2);
});

test("the leaders cannot be moved off the last store that can have them", async () => {
  const stores = [
    storeOf(1n, "up", true),
    storeOf(2n, "offline", true),
    storeOf(3n, "disconnected", false),
    { ...storeOf(4n, "up", true), details: { bytes: 0, isEvicted: true, isReachable: true } },
  ];
  const callApi = async () => ({ status: 200, body: "null" });
  const { store } = createClusterSources({ callApi, health: healthOf(stores) });
  const last = await store.setEvicted(1, true);
  assert.equal(!last.ok && last.error.kind, "refused");
  assert.ok((await store.setEvicted(4, true)).ok);
});

test("an older or upstream PD is unsupported, and one that is down is unavailable", async () => {
  const older = sourcesOf(async () => ({ status: 404, body: '{"error":"no such API endpoint"}' }));
  for (const { history, store } of [older, sourcesOf(async () => null)]) {
    const moves = await store.moves();
    assert.equal(!moves.ok && moves.error.kind, "unsupported");
    assert.deepEqual((await history.store("day")).series, []);
  }
  const { history, store } = sourcesOf(() => Promise.reject(new Error("timed out")));
  for (const reply of [
    await store.sites(),
    await store.restoreTimes(),
    await store.setEvicted(1, false),
  ])
    assert.equal(!reply.ok && reply.error.kind, "unavailable");
  await assert.rejects(history.store("day"), /timed out/);
});
