import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { acquireLock, staleMs } from "./locks.ts";
import { createTestEnv, pathsIn, signal } from "./testing/fixtures.ts";
import { createMemoryDestination } from "./testing/index.ts";

const create = { mode: "create" } as const;

test("of two backups that start together, one gets the lock and the other an error", async () => {
  const env = createTestEnv();
  env.onSleep = async () => {
    env.fireTimers();
    for (let turns = env.random.int(3); turns >= 0; turns -= 1) await new Promise(setImmediate);
  };
  const destination = createMemoryDestination();
  const results = await Promise.allSettled(
    [1, 2].map(() => acquireLock(env, destination, create, signal)),
  );
  const reasons = results.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
  assert.equal(reasons.length, 1);
  assert.match(String(reasons[0]), /locked: another backup is being written \(process \d+\)/);
});

test("a lock that is not renewed is taken over, and its holder finds out", async () => {
  const destination = createMemoryDestination();
  const paused = await acquireLock(createTestEnv(), destination, create, signal);
  const env = createTestEnv();
  const lock = await acquireLock(env, destination, { mode: "delete" }, signal);
  assert.ok(env.clock.monotonic() >= staleMs && env.clock.monotonic() < staleMs + 1_000);
  await assert.rejects(paused.confirm(), /lost the lock/);
  await assert.rejects(paused.confirm(), /lost the lock/);
  await paused.release();
  await lock.confirm();
  await lock.release();
  assert.equal(destination.files.size, 0);
});

test("the lock of a process that has ended is taken at once, but only on its machine", async () => {
  const { pid } = spawnSync("true");
  for (const isLocal of [true, false]) {
    const destination = createMemoryDestination();
    await acquireLock(createTestEnv(), destination, create, signal);
    const machine = isLocal ? (await pathsIn(destination, ""))[0]?.split(".")[1] : "0123";
    destination.files.clear();
    destination.files.set(`locks/create.${machine}.${pid}.ab.7`, Buffer.alloc(0));
    const env = createTestEnv();
    await acquireLock(env, destination, create, signal);
    assert.equal(env.clock.monotonic() === 0, isLocal);
  }
});
