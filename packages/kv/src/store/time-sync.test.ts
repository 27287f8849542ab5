import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../engine/memory.ts";
import { createPlacementDriver, type LocalPlacementDriver } from "../pd/pd.ts";
import { openTimeSync, type TimeSync } from "./time-sync.ts";

const hour = 3_600_000;
const year = 365 * 24 * hour;

/** All hosts share one clock. The stores reach PD only in `exchange`, so that a day is cheap. */
async function startCluster(ids: readonly number[]) {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const { clock } = env;
  const startMs = clock.now();
  const newEngine = () => createMemoryEngine(env, {});
  const pdEngine = newEngine();
  const stores = new Map<number, TimeSync>();
  let pd: LocalPlacementDriver;

  const register = (id: number) =>
    world.drive(pd.register({ id, address: `host${id}:1`, statusAddress: "", labels: {} }));
  function runBriefly(part: Pick<TimeSync, "run">): Promise<void> {
    const stop = new AbortController();
    clock.timer(100, () => stop.abort());
    return world.drive(part.run(stop.signal));
  }
  async function electPd(engine = pdEngine): Promise<void> {
    pd = await world.drive(createPlacementDriver(env, { engine, clientUrls: [] }));
    for (const id of stores.keys()) await register(id);
  }
  async function startStore(id: number, engine = newEngine()): Promise<void> {
    const exchangeTime: typeof pd.exchangeTime = (...vote) => pd.exchangeTime(...vote);
    const parts = { engine, placement: { exchangeTime } };
    stores.set(id, await world.drive(openTimeSync(clock, parts, { id, apiVersion: "v1ttl" })));
    await register(id);
  }
  async function exchange(afterMs = 0): Promise<void> {
    await world.drive(clock.sleep(afterMs));
    for (const store of [...stores.values(), ...stores.values()]) await runBriefly(store);
  }

  await electPd();
  for (const id of ids) await startStore(id);
  await exchange();
  return {
    electPd,
    exchange,
    newEngine,
    startStore,
    stopStore: (id: number) => stores.delete(id),
    savePd: () => runBriefly(pd),
    step: (ms: number) => world.main.jumpWallClock(ms),
    /** By how many whole hours a store's deletions are ahead of the real time. */
    leadOf(id: number): number {
      const leadMs = Number(stores.get(id)?.deletableMs()) - startMs - clock.monotonic();
      return Math.floor(leadMs / hour + 0.5);
    },
  };
}

for (const byMs of [8 * hour, year]) {
  test(`a store that joins after a leap of ${byMs / hour} hours waits as long as the others`, async () => {
    const { exchange, leadOf, newEngine, startStore, step } = await startCluster([1, 2, 3]);
    step(byMs);
    await exchange();
    await exchange(12 * hour);
    const engine = newEngine();
    for (const start of ["first start", "restart"]) {
      await startStore(4, engine);
      assert.equal(leadOf(4), 0, start);
      await exchange(5 * hour);
      assert.deepEqual([1, 4].map(leadOf), [0, 0], start);
    }
    await exchange(3 * hour);
    assert.deepEqual([1, 4].map(leadOf), [byMs / hour, byMs / hour]);
  });
}

test("the doubt outlasts PD's leader and every store that saw the leap", async () => {
  const { electPd, exchange, leadOf, savePd, startStore, step, stopStore } = await startCluster([
    1, 2,
  ]);
  step(year);
  await exchange();
  await savePd();
  for (const id of [1, 2]) stopStore(id);
  await electPd();
  for (const id of [3, 4]) await startStore(id);
  await exchange(hour);
  assert.equal(leadOf(3), 0);
  step(-year);
  await exchange(hour);
  assert.equal(leadOf(3), 0);
});

test("a PD that missed the leap waits for the stores' doubt, and keeps it while they are down", async () => {
  const { electPd, exchange, leadOf, newEngine, startStore, step, stopStore } = await startCluster([
    1, 2,
  ]);
  step(year);
  await electPd(newEngine());
  await startStore(3);
  assert.ok(leadOf(3) <= 0);
  await exchange();
  for (const id of [1, 2]) stopStore(id);
  await exchange(hour);
  assert.equal(leadOf(3), 0);
});

test("a node that has timestamps but no history of its clock doubts the time since the last", async () => {
  const { electPd, exchange, leadOf, startStore, step } = await startCluster([1]);
  step(year);
  await electPd();
  await startStore(1);
  assert.equal(leadOf(1), 0);
  await exchange(25 * hour);
  assert.equal(leadOf(1), year / hour);
});

test("a store that was off does not delay one that has run for a day in all", async () => {
  const { exchange, leadOf, newEngine, startStore, stopStore } = await startCluster([1]);
  const [running, off] = [newEngine(), newEngine()];
  await startStore(3, off);
  await exchange();
  stopStore(3);
  for (const hours of [12, 13]) {
    await startStore(2, running);
    await exchange(hours * hour);
  }
  await startStore(3, off);
  await exchange();
  assert.deepEqual([2, 3].map(leadOf), [0, -25]);
});
