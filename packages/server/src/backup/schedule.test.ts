// Runs the schedules of several registries on one store, in virtual time.

import assert from "node:assert/strict";
import test from "node:test";
import { type Env, IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { parseCron } from "@sampan/registry/jobs";
import { awaitAcceptance, copyRecord, requestBackup } from "@sampan/registry/meta";
import { createBackupSchedule } from "./schedule.ts";

const minuteMs = 60_000;
type Work = (env: Env, signal: AbortSignal) => Promise<void>;
const lasting =
  (minutes: number): Work =>
  (env, signal) =>
    env.clock.sleep(minutes * minuteMs, signal);

/** The world starts at 22:13:20, so the hourly backups are due at the minutes 46.7, 106.7, …. */
async function setUp() {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, {});
  const shared = await world.drive(openEmbeddedStore(world.env, { engine }, {}));
  const cron = parseCron("@hourly");
  assert.ok(cron.ok);
  const minute = () => Math.floor(world.nowMs() / minuteMs);
  const started: number[] = [];
  const aborted: number[] = [];
  const start = (name: string, work: Work) => {
    const process = world.process(name);
    const stopping = new AbortController();
    const link = { isCut: false };
    const transact: Store["transact"] = (body) =>
      link.isCut ? Promise.reject(new IoError("unreachable", "no route")) : shared.transact(body);
    const backUp = async (signal: AbortSignal) => {
      started.push(minute());
      signal.addEventListener("abort", () => aborted.push(minute()));
      await work(process.env, signal);
      return {};
    };
    const snapshot = shared.snapshot.bind(shared);
    const store = Object.assign(Object.create(shared) as Store, { transact, snapshot });
    const shown = { cron: "hourly", encrypted: false };
    const options = { destination: "/backups", cron: cron.value, shown };
    const schedule = createBackupSchedule(process.env, { store }, options);
    const ended = schedule.run(backUp, stopping.signal);
    const stop = () => {
      stopping.abort();
      return world.drive(ended);
    };
    const metric = (suffix: string) => process.metrics.value(`sampan_backup_${suffix}`);
    return { process, link, stop, metric, status: () => world.drive(schedule.status()) };
  };
  const until = (minutes: number) => world.runUntil(minutes * minuteMs);
  const setCopy = (isCopy: boolean) =>
    world.drive(
      shared.transact(async (transaction) => {
        if (isCopy) copyRecord.put(transaction, null, { kind: "found" });
        else copyRecord.delete(transaction, null);
      }),
    );
  /** A registry without the schedule makes the request. */
  const request = async () => {
    const order = {
      destination: null,
      request: world.env.random.uuid(),
      nowMs: world.env.clock.now(),
    };
    const requested = await world.drive(requestBackup(shared, order));
    assert.ok(requested.ok);
    return requested.value;
  };
  const accepted = () => world.drive(awaitAcceptance(world.env.clock, shared, "/backups"));
  return { world, start, started, aborted, until, setCopy, request, accepted };
}

test("one of three registries runs each backup, even if it outlasts the lease", async () => {
  const { start, started, aborted, until } = await setUp();
  const registries = ["a", "b", "c"].map((name) => start(name, lasting(10)));
  await until(130);
  assert.deepEqual(started, [0, 46, 106]);
  assert.deepEqual(aborted, []);
  for (const { metric } of registries) {
    const seconds = Math.floor(metric("last_success_timestamp_seconds") ?? 0);
    assert.equal(seconds, Date.parse("2023-11-15T00:00:00Z") / 1000);
    assert.equal(metric("overdue_seconds"), 0);
  }
});

test("a copy stops its backup and starts none until it is connected, without an error", async () => {
  const { start, started, aborted, until, setCopy } = await setUp();
  const registry = start("copy", lasting(10));
  await until(5);
  await setCopy(true);
  await until(130);
  assert.deepEqual([started, aborted], [[0], [5]]);
  assert.equal((await registry.status()).failures, 0);
  await setCopy(false);
  await until(135);
  assert.deepEqual(started, [0, 130]);
});

test("a restart runs missed backups once, and repeats none", async () => {
  const { start, started, until } = await setUp();
  for (const [name, from] of [
    ["first", 0],
    ["soon after", 10],
    ["much later", 200],
  ] as const) {
    await until(from);
    const registry = start(name, lasting(1));
    await until(from + 5);
    await registry.stop();
  }
  assert.deepEqual(started, [0, 200]);
});

test("a shutdown releases the lease and is not a failure", async () => {
  const { start, started, until } = await setUp();
  const first = start("a", lasting(10));
  await until(2);
  await first.stop();
  const second = start("b", lasting(10));
  await until(3);
  assert.deepEqual(started, [0, 2]);
  assert.equal(second.metric("consecutive_failures"), 0);
});

test("a failure is logged, counted and retried with backoff", async () => {
  const { world, start, started, until } = await setUp();
  world.expectError(/scheduled backup failed/);
  const { metric } = start("a", async () => {
    if (started.length <= 3) throw new IoError("disk-full", "the destination is full");
  });
  await until(5);
  assert.deepEqual([metric("consecutive_failures"), metric("failures_total")], [3, 3]);
  assert.ok((metric("overdue_seconds") ?? 0) > 200);
  assert.match(JSON.stringify(world.lines), /the destination is full/);
  await until(30);
  assert.deepEqual(started, [0, 1, 3, 7]);
  assert.equal(metric("consecutive_failures"), 0);
});

test("another registry takes over after a crash", async () => {
  const { start, started, until } = await setUp();
  const first = start("a", lasting(10));
  await until(0.5);
  const second = start("b", lasting(10));
  await until(2.1);
  first.process.kill();
  await until(8);
  assert.deepEqual(started, [0, 5]);
  assert.equal(second.metric("consecutive_failures"), 1);
});

test("a registry that loses the store stops its backup before another starts", async () => {
  const { world, start, started, aborted, until } = await setUp();
  world.expectError(/scheduled backup failed/);
  const first = start("a", lasting(10));
  await until(0.5);
  start("b", lasting(10));
  await until(2.1);
  first.link.isCut = true;
  await until(20);
  first.link.isCut = false;
  await until(30);
  assert.deepEqual({ started, aborted }, { started: [0, 5], aborted: [4] });
  assert.equal(first.metric("consecutive_failures"), 0);
});

test("the status shows a running backup, the retry, and the last failure after a success", async () => {
  const { world, start, started, until } = await setUp();
  world.expectError(/scheduled backup failed/);
  const { status } = start("a", async (env, signal) => {
    await lasting(2)(env, signal);
    if (started.length === 1) throw new IoError("disk-full", "the destination is full");
  });
  const at = async (minutes: number) => {
    await until(minutes);
    const { running, failures, next_time, last_success, last_failure } = await status();
    const times = [last_success?.time, next_time].map((time) => time?.slice(11, 16));
    return [running, failures, ...times, last_failure?.error];
  };
  assert.deepEqual(await at(1), [true, 0, undefined, undefined, undefined]);
  assert.deepEqual(await at(2.5), [false, 1, undefined, "22:16", "the destination is full"]);
  assert.deepEqual(await at(10), [false, 0, "22:16", "23:00", "the destination is full"]);
});

const yearMs = 365 * 24 * 60 * minuteMs;

for (const byMs of [480 * minuteMs, yearMs, -53 * yearMs]) {
  const error = `${byMs / minuteMs / 60} hours`;

  test(`backups resume after a clock that was wrong by ${error}`, async () => {
    const { start, started, until } = await setUp();
    const { process } = start("a", lasting(1));
    process.jumpWallClock(byMs);
    await until(10);
    process.jumpWallClock(-byMs);
    await until(110);
    assert.deepEqual(started.slice(-2), [46, 106]);
  });

  test(`clocks that differ by ${error} take no lease, and at most double the backups`, async () => {
    const { start, started, aborted, until } = await setUp();
    start("a", lasting(5));
    start("b", lasting(5)).process.jumpWallClock(byMs);
    await until(70);
    assert.deepEqual(aborted, []);
    assert.ok(started.includes(46) && started.length <= 4, String(started));
  });
}

test("a success and a lease from the future hide no overdue backup, and failures back off", async () => {
  const { world, start, started, until } = await setUp();
  world.expectError(/scheduled backup failed/);
  const { process } = start("ahead", lasting(5));
  process.jumpWallClock(yearMs);
  await until(48);
  process.kill();
  const { metric } = start("right", () => Promise.reject(new IoError("io", "the disk is full")));
  await until(60);
  assert.deepEqual(started, [0, 46, 48, 50, 54]);
  assert.ok((metric("overdue_seconds") ?? 0) > 600);
});

test("a request starts one backup, and one that arrives during a backup starts another", async () => {
  const { start, started, until, request } = await setUp();
  assert.equal(await request(), null);
  const [a, b] = [start("a", lasting(5)), start("b", lasting(5))];
  await until(10);
  assert.equal(await request(), "/backups");
  await until(12);
  assert.equal((await a.status()).requested, true);
  await request();
  await request();
  await until(50);
  assert.deepEqual(started, [0, 10, 15, 46]);
  assert.equal((await b.status()).requested, undefined);
  await a.stop();
  await b.stop();
  await until(3 * 24 * 60);
  assert.equal(await request(), null, "no registry has had the schedule for days");
});

test("a requested backup that fails is retried with the usual delay", async () => {
  const { world, start, started, until, request } = await setUp();
  world.expectError(/scheduled backup failed/);
  const a = start("a", async () => {
    if (started.length === 2) throw new IoError("io", "the disk is full");
  });
  await until(10);
  await request();
  await until(20);
  assert.deepEqual(started, [0, 10, 11]);
  await a.stop();
});

test("a request is accepted only while a registry has the schedule, and is otherwise withdrawn", async () => {
  const { start, started, until, request, accepted } = await setUp();
  const a = start("a", lasting(5));
  for (const minute of [10, 12]) {
    await until(minute);
    await request();
    assert.deepEqual(await accepted(), { ok: true, value: true });
  }
  await until(25);
  await a.stop();
  await request();
  assert.deepEqual(await accepted(), { ok: true, value: false });
  start("a again", lasting(5));
  await until(40);
  assert.deepEqual(started, [0, 10, 15]);
});
