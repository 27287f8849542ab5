// If two transactions deadlock across stores, one gets a deadlock error and the other gets its
// lock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { newLock, type StoreId, type Wait } from "../../core/index.ts";
import { LockWaits } from "../transactional/lock-waits.ts";
import { ClusterWaits } from "./cluster-waits.ts";

const storeIds = [1, 2, 3];
const a = Buffer.from("a");
const b = Buffer.from("b");

type WaitEnd = string | { readonly chain: readonly Wait[] };

interface Stores {
  readonly waits: ReadonlyMap<StoreId, LockWaits>;
  /** The leader of the first region, which is the deadlock detector. */
  detector: StoreId | null;
}

function open({ env }: SimulatedWorld): Stores {
  const { clock, random } = env;
  const clusters = new Map<StoreId, ClusterWaits>();
  const waits = new Map<StoreId, LockWaits>();
  const stores: Stores = { waits, detector: 1 };
  for (const storeId of storeIds) {
    const cluster = new ClusterWaits({
      clock,
      storeId,
      detector: async () => stores.detector,
      async ask(store, question) {
        await clock.sleep(random.int(10));
        return clusters.get(store)?.answer(question) ?? null;
      },
    });
    clusters.set(storeId, cluster);
    waits.set(storeId, new LockWaits(env, cluster));
  }
  return stores;
}

async function wait(
  { waits }: Stores,
  store: StoreId,
  { waiter: startTs, holder, key }: Wait,
  signal = new AbortController().signal,
): Promise<WaitEnd> {
  const lock = newLock({ type: "pessimistic", primary: key, startTs: holder, ttlMs: 3000n });
  const end = await waits
    .get(store)
    ?.begin({ key, lock }, { startTs, isFirstLock: false, untilMs: 1_000, signal });
  assert.ok(end !== undefined);
  return end.type === "deadlock" ? end : end.type;
}

async function deadlock(stores: Stores): Promise<readonly WaitEnd[]> {
  return await Promise.all([
    wait(stores, 2, { waiter: 10n, holder: 20n, key: b }),
    wait(stores, 3, { waiter: 20n, holder: 10n, key: a }),
  ]);
}

test("a deadlock across two stores is reported to one of its transactions", async () => {
  const world = createSimulatedWorld(1);
  const stores = open(world);
  await world.drive(
    (async () => {
      const ends = await deadlock(stores);
      const told = ends.filter((end) => typeof end === "object");
      assert.equal(told.length, 1);
      assert.equal(told[0]?.chain.length, 2);
      assert.ok(ends.includes("over"), "the other one has waited");
    })(),
  );
});

test("while the first region has no leader, waits end by timeout", async () => {
  const world = createSimulatedWorld(1);
  const stores = open(world);
  stores.detector = null;
  await world.drive(
    (async () => {
      assert.deepEqual(await deadlock(stores), ["over", "over"]);
    })(),
  );
});

test("a wait that has ended early closes no cycle", async () => {
  const world = createSimulatedWorld(1);
  const stores = open(world);
  await world.drive(
    (async () => {
      const ending = new AbortController();
      const first = wait(stores, 2, { waiter: 10n, holder: 20n, key: b }, ending.signal);
      await world.env.clock.sleep(100);
      ending.abort();
      assert.equal(await first, "over");
      await world.env.clock.sleep(100);
      assert.equal(await wait(stores, 3, { waiter: 20n, holder: 10n, key: a }), "over");
    })(),
  );
});
