// Hand-overs in a long queue: their order, the work that each causes, and deadlocks that follow one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../../engine/memory.ts";
import type { Draft } from "../../proto/codec.ts";
import { Op, PessimisticLockWakeUpMode } from "../../proto/kvrpcpb.ts";
import type { RequestOf } from "../commands.ts";
import { ClusterWaits } from "../replicas/cluster-waits.ts";
import { createCaller } from "./testing/command-caller.ts";
import { createClockwork, createScheduler, wholeRange } from "./testing/command-world.ts";

type More = Draft<RequestOf<"pessimisticLock">>;

const normal = { wakeUpMode: PessimisticLockWakeUpMode.wakeUpModeNormal };

/** Opens two stores, with the detector on a third. The key "far" is on the second. */
function open(seed = 1) {
  const world = createSimulatedWorld(seed);
  const { clock, random } = world.env;
  const placement = createClockwork(100n);
  const work = { requests: 0, reports: 0, seeks: 0 };
  const waits: ClusterWaits = new ClusterWaits({
    clock,
    storeId: 1,
    detector: async () => 3,
    async ask(_, question) {
      work.reports += 1;
      await clock.sleep(random.int(10));
      return waits.answer(question);
    },
  });
  const regions = { ...wholeRange };
  const openStore = () => {
    const engine = createMemoryEngine(world.env, { delayMsMax: 2, readsPerWait: 20 });
    const first = engine.first.bind(engine);
    engine.first = (...args) => {
      work.seeks += 1;
      return first(...args);
    };
    return createCaller(createScheduler(world.env, { engine, placement, regions, waits }));
  };
  const [near, far] = [openStore(), openStore()];
  const request = (startVersion: bigint, name: string, op: number) => {
    const key = Buffer.from(name);
    const times = { startVersion, forUpdateTs: startVersion, minCommitTs: startVersion + 1n };
    return { ...times, mutations: [{ op, key }], keys: [key], primaryLock: key, lockTtl: 3000n };
  };
  const lock = (startTs: bigint, key: string, more: More = {}) => {
    work.requests += 1;
    const fair = {
      wakeUpMode: PessimisticLockWakeUpMode.wakeUpModeForceLock,
      waitTimeout: 50_000n,
    };
    return (key === "far" ? far : near)("pessimisticLock", {
      ...request(startTs, key, Op.pessimisticLock),
      ...fair,
      ...more,
    });
  };
  const unlock = (startTs: bigint, key: string) =>
    near("pessimisticRollback", request(startTs, key, Op.put));
  const commit = async (startTs: bigint, key: string) => {
    const onePhase = {
      forUpdateTs: await placement.timestamp(),
      pessimisticActions: [1],
      tryOnePc: true,
    };
    const { errors } = await near("prewrite", { ...request(startTs, key, Op.put), ...onePhase });
    assert.deepEqual(errors, []);
  };
  return { world, clock, placement, regions, work, lock, unlock, commit };
}

function scenario(
  name: string,
  body: (stores: ReturnType<typeof open>) => Promise<void>,
  seeds = 1,
): void {
  test(name, async () => {
    for (let seed = 1; seed <= seeds; seed++) {
      const stores = open(seed);
      await stores.world.drive(body(stores));
    }
  });
}

const kinds = [
  { name: "first locks", more: { isFirstLock: true }, requests: 1, reports: 0 },
  { name: "waiters that hold other locks", more: {}, requests: 1, reports: 4 },
  { name: "waiters without fair locking", more: normal, requests: 2, reports: 4 },
];

for (const { name, more, requests, reports } of kinds) {
  scenario(
    `the work per commit is constant in a queue of three seconds: ${name}`,
    async (stores) => {
      const { clock, commit, lock, placement, work } = stores;
      const sessions = 100;
      const session = async () => {
        const startTs = await placement.timestamp();
        for (;;) {
          const { errors } = await lock(startTs, "a", {
            ...more,
            forUpdateTs: await placement.timestamp(),
          });
          if (errors.length === 0) break;
          assert.notEqual(errors[0]?.conflict, null);
        }
        await clock.sleep(30);
        await commit(startTs, "a");
      };
      await Promise.all(Array.from({ length: sessions }, session));
      assert.ok(work.requests <= requests * sessions, `${work.requests} requests`);
      assert.ok(work.reports <= reports * sessions, `${work.reports} reports`);
      assert.ok(work.seeks >= sessions && work.seeks <= 8 * sessions, `${work.seeks} seeks`);
    },
  );
}

scenario(
  "a request that arrives during the commit does not overtake the waiter",
  async ({ clock, commit, lock }) => {
    await lock(10n, "a");
    const waiting = lock(11n, "a");
    await clock.sleep(50);
    const committing = commit(10n, "a");
    await clock.sleep(0);
    assert.equal((await lock(12n, "a")).errors[0]?.locked?.lockVersion, 11n);
    assert.deepEqual((await waiting).errors, []);
    await committing;
  },
  5,
);

scenario(
  "the turn passes on if a waiter does not take the key",
  async ({ clock, lock, unlock }) => {
    await lock(10n, "a");
    const others = [
      lock(11n, "a", normal),
      lock(12n, "a", { lockOnlyIfExists: true, returnValues: true }),
    ];
    const last = lock(13n, "a");
    await clock.sleep(50);
    await unlock(10n, "a");
    assert.deepEqual((await last).errors, []);
    await Promise.all(others);
    assert.ok(clock.monotonic() < 200, "no wait timed out");
  },
);

scenario(
  "a repeated request gets its transaction's lock, but not after its commit",
  async ({ clock, commit, lock }) => {
    await lock(10n, "a");
    const twice = [lock(11n, "a"), lock(11n, "a")];
    const [next, last] = [lock(12n, "a"), lock(13n, "a")];
    await clock.sleep(50);
    await commit(10n, "a");
    for (const each of twice) assert.deepEqual((await each).errors, []);
    await commit(11n, "a");
    await next;
    const late = [lock(10n, "a"), lock(11n, "a")];
    await clock.sleep(50);
    await commit(12n, "a");
    for (const each of late) assert.ok((await each).errors[0]?.conflict);
    assert.deepEqual((await last).errors, []);
  },
  10,
);

scenario(
  "a wait that times out names the current holder, whose TTL covers its own wait",
  async ({ clock, lock, unlock }) => {
    await lock(10n, "a");
    const ahead = [lock(11n, "a"), lock(12n, "a")];
    const [short, long] = [lock(13n, "a", { waitTimeout: 1700n }), lock(14n, "a")];
    for (const holder of [10n, 11n]) {
      await clock.sleep(800);
      await unlock(holder, "a");
    }
    await Promise.all(ahead);
    const summary = async (response: typeof short) => {
      const { lockVersion, lockTtl, durationToLastUpdateMs } =
        (await response).errors[0]?.locked ?? {};
      return [
        lockVersion,
        ...[lockTtl, durationToLastUpdateMs].map((ms) => 100 * Math.round(Number(ms) / 100)),
      ];
    };
    assert.deepEqual(await summary(short), [12n, 3600, 100]);
    assert.deepEqual(await summary(long), [12n, 3600, 1000]);
  },
);

for (const other of ["near", "far"]) {
  for (const closer of ["the hand-over", "a later wait"]) {
    scenario(
      `a deadlock with a new holder is found: ${closer} closes it, through a ${other} key`,
      async ({ clock, lock, unlock }) => {
        await Promise.all([lock(10n, "a"), lock(12n, other)]);
        const heir = lock(11n, "a");
        const cycle = [lock(12n, "a")];
        if (closer === "the hand-over") cycle.push(lock(11n, other));
        await clock.sleep(50);
        await unlock(10n, "a");
        await heir;
        if (closer === "a later wait") cycle.push(lock(11n, other));
        const chains = (await Promise.all(cycle)).flatMap(
          ({ errors }) => errors[0]?.deadlock?.waitChain ?? [],
        );
        const waits = chains.map(({ txn, waitForTxn, key }) => `${txn} ${waitForTxn} ${key}`);
        assert.deepEqual(waits.sort(), [`11 12 ${other}`, "12 11 a"]);
      },
      10,
    );
  }

  scenario(
    `a former holder may wait for a waiter's ${other} key`,
    async ({ clock, lock, unlock }) => {
      await Promise.all([lock(10n, "a"), lock(12n, other)]);
      const waiting = [lock(11n, "a"), lock(12n, "a")];
      await clock.sleep(50);
      await unlock(10n, "a");
      waiting.push(lock(10n, "a"));
      await clock.sleep(20);
      waiting.push(lock(10n, other));
      for (const { errors } of await Promise.all(waiting)) assert.ok(!errors[0]?.deadlock);
    },
    10,
  );
}

scenario("a region that changes during a hand-over sends all waiters back", async (stores) => {
  const { clock, lock, regions, unlock } = stores;
  await lock(10n, "a");
  const waiting = [lock(11n, "a"), lock(12n, "a", normal), lock(13n, "a")];
  await clock.sleep(50);
  // The release is the last write that the region accepts.
  regions.grow = () => {
    regions.check = () => ({ message: "moved" });
    return null;
  };
  await unlock(10n, "a");
  for (const { regionError } of await Promise.all(waiting))
    assert.equal(regionError?.message, "moved");
  assert.ok(clock.monotonic() < 500);
  Object.assign(regions, wholeRange);
  assert.deepEqual((await lock(13n, "a")).errors, []);
});
