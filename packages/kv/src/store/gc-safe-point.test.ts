// A transaction that started below the GC safe point cannot overwrite a change that GC has erased.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Op } from "../proto/kvrpcpb.ts";
import {
  call,
  contextOf,
  type Request,
  type StoreWorld,
  withStore,
} from "./testing/store-world.ts";

const key = Buffer.from("x\0\0\0account");
const tooOld = /started below the GC safe point/;
type Prewrite = Partial<Request<"KvPrewrite">>;

function contextIn(world: StoreWorld) {
  return contextOf(world.regions()[0] ?? assert.fail(), world.apiVersion);
}

function prewrite(world: StoreWorld, startVersion: bigint, op: number, more: Prewrite = {}) {
  return call(world.store, "KvPrewrite", {
    context: contextIn(world),
    mutations: [{ op, key, value: Buffer.from("v") }],
    primaryLock: key,
    startVersion,
    ...more,
  });
}

async function commit(world: StoreWorld, startVersion: bigint, op: number): Promise<void> {
  assert.deepEqual((await prewrite(world, startVersion, op)).errors, []);
  const request = { keys: [key], startVersion, commitVersion: startVersion + 1n };
  await call(world.store, "KvCommit", { context: contextIn(world), ...request });
}

async function collectInBackground(world: StoreWorld, safePoint: bigint): Promise<void> {
  const stop = new AbortController();
  const running = world.store.run(stop.signal);
  world.moveSafePoint(safePoint);
  await world.world.env.clock.sleep(30_000);
  stop.abort();
  await running;
}

async function collectByCommand(world: StoreWorld, safePoint: bigint): Promise<void> {
  await call(world.store, "KvGC", { context: contextIn(world), safePoint });
}

async function assertRejected(world: StoreWorld, startVersion: bigint): Promise<void> {
  const context = contextIn(world);
  const pessimistic = { forUpdateTs: 50n };
  const responses = [
    await prewrite(world, startVersion, Op.put),
    await prewrite(world, startVersion, Op.lock),
    await prewrite(world, startVersion, Op.checkNotExists),
    await prewrite(world, startVersion, Op.put, { tryOnePc: true }),
    await prewrite(world, startVersion, Op.insert, { useAsyncCommit: true }),
    await prewrite(world, startVersion, Op.put, { ...pessimistic, pessimisticActions: [0] }),
    await prewrite(world, startVersion, Op.put, { ...pessimistic, pessimisticActions: [1] }),
    await call(world.store, "KvPessimisticLock", {
      context,
      mutations: [{ op: Op.pessimisticLock, key }],
      primaryLock: key,
      startVersion,
      ...pessimistic,
    }),
  ];
  for (const { errors } of responses) assert.match(errors[0]?.abort ?? "", tooOld);
  const { info } = await call(world.store, "MvccGetByKey", { context, key });
  assert.deepEqual([info?.lock, info?.writes], [null, []]);
}

for (const [name, collect, apiVersion] of [
  ["background GC", collectInBackground, "v1"],
  ["background GC of a keyspace", collectInBackground, "v2"],
  ["a GC command", collectByCommand, "v1"],
] as const) {
  test(`after ${name}, older transactions cannot write, also after a restart`, () =>
    withStore({ apiVersion }, async (world) => {
      await commit(world, 10n, Op.put);
      await commit(world, 20n, Op.del);
      await collect(world, 30n);
      await assertRejected(world, 15n);
      const restarted = await world.restart((engine) => engine);
      await assertRejected(restarted, 29n);
      await commit(restarted, 30n, Op.put);
    }));
}

test("a retry below the safe point still finds its own lock or commit", () =>
  withStore({}, async (world) => {
    await commit(world, 10n, Op.put);
    await collectByCommand(world, 15n);
    const retried = await prewrite(world, 10n, Op.put, { tryOnePc: true });
    assert.deepEqual([retried.errors, retried.onePcCommitTs], [[], 11n]);

    await prewrite(world, 20n, Op.put);
    await collectByCommand(world, 25n);
    assert.deepEqual((await prewrite(world, 20n, Op.put)).errors, []);
  }));

test("a transaction that started at the safe point stays rolled back", () =>
  withStore({}, async (world) => {
    const context = contextIn(world);
    await call(world.store, "KvBatchRollback", { context, keys: [key], startVersion: 30n });
    await collectInBackground(world, 30n);
    assert.match((await prewrite(world, 30n, Op.put)).errors[0]?.retryable ?? "", /rolled-back/);
    await collectInBackground(world, 31n);
    await assertRejected(world, 30n);
  }));
