// Runs several workers on one store in virtual time. A task has one run at a time, and finishes
// regardless of which process dies.

import assert from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { strictStorm } from "@sampan/kv/txn/strict";
import { runLoops } from "../meta/loop-runner.ts";
import { entriesOf } from "../meta/testing/invariants.ts";
import { persist, value, withMeta } from "../meta/testing/meta-world.ts";
import { listExecutions, listTasks, startExecution, stopExecution } from "./executions.ts";
import { type JobKind, JobPostponed } from "./job-kind.ts";
import { giveUpMs, lossesMax, takeoverMs } from "./jobs.core.ts";
import { queueRange, type Task } from "./records.store.ts";
import { logPiecesMax, readLog } from "./runs.ts";
import { type JobWorld, testVendor, togetherMost, withJobs } from "./testing/job-world.ts";
import { createJobWorker, runsHereMax } from "./worker.ts";

async function taskOf(world: JobWorld, execution: number): Promise<Task> {
  const found = await world.find(execution);
  return (await world.read((reader) => listTasks(reader, found)))[0] ?? assert.fail("no task");
}

const logOf = async (world: JobWorld, execution: number) => {
  const { id } = await taskOf(world, execution);
  return world.read((reader) => readLog(reader, id));
};

const queueRows = async ({ read }: JobWorld) =>
  (await read((reader) => entriesOf(reader, "SJ"))).length;

test("a task is done once, by one of many workers, and its history tells of it", () =>
  withJobs({}, async (world) => {
    for (const name of ["a", "b", "c"]) world.start(name);
    const id = await world.ask({ name: "one", ms: 2_500 });
    await world.pass(10);
    assert.equal(world.spans.length, 1);
    const { status, attributes, startMs, endMs } = await world.find(id);
    assert.equal(status, "Success");
    assert.deepEqual(attributes, { "one took": 2_500 });
    assert.ok(endMs !== null && endMs - startMs < 4_500);
    assert.equal((await taskOf(world, id)).runs, 1);
    assert.match(await logOf(world, id), /^\S+Z \[INFO\] one begins\n\S+Z \[INFO\] one ends\n$/);
    assert.equal(await queueRows(world), 0);
  }));

test("as many tasks of a kind run at once as may, over all processes", () =>
  withJobs({}, async (world) => {
    for (const name of ["a", "b", "c"]) world.start(name, { kind: { runsMax: 2 } });
    for (let count = 0; count < 9; count += 1) await world.ask({ name: `t${count}`, ms: 3_000 });
    await world.pass(30);
    assert.equal(world.spans.length, 9);
    assert.equal(togetherMost(world.spans), 2);
  }));

test("a backlog of short tasks runs without pauses, and without a poll after each task", () =>
  withJobs({}, async (world) => {
    for (let count = 0; count < 40; count += 1) await world.ask({ name: `t${count}`, ms: 10 });
    let polls = 0;
    const store: Store = {
      transact: (body) => world.store.transact(body),
      outlive: () => world.store.outlive(),
      close: () => world.store.close(),
      async snapshot(at) {
        const snapshot = await world.store.snapshot(at);
        const scan = snapshot.scan.bind(snapshot);
        snapshot.scan = (range, options) => {
          if (Buffer.compare(range.start, queueRange().start) === 0) polls += 1;
          return scan(range, options);
        };
        return snapshot;
      },
    };
    world.start("a", { store });
    await world.pass(5);
    assert.equal(world.spans.length, 40);
    assert.ok(polls > 0 && polls < 10, `${polls} polls`);
  }));

test("what a killed process ran is taken over, not before its lease is dead", () =>
  withJobs({}, async (world) => {
    const dying = world.start("dying");
    const id = await world.ask({ name: "one", ms: 5_000 });
    await world.pass(3);
    world.start("heir");
    await world.pass(1);
    dying.kill();
    await world.pass(takeoverMs / 1_000 - 5);
    assert.equal(world.spans.length, 1, "too early");
    await world.pass(15);
    assert.equal((await world.find(id)).status, "Success");
    const { runs, losses } = await taskOf(world, id);
    assert.deepEqual([runs, losses], [2, 1]);
    assert.match(
      await logOf(world, id),
      /one begins\n.*attempt 2 started\n.*one begins\n.*one ends\n$/,
    );
  }));

test("a process that starts again goes on at once with what it ran", () =>
  withJobs({}, async (world) => {
    const dying = world.start("same");
    const id = await world.ask({ name: "one", ms: 5_000 });
    await world.pass(3);
    dying.kill();
    world.start("same");
    await world.pass(7);
    assert.equal((await world.find(id)).status, "Success");
  }));

test("a process that closes leaves its job to another, at once and without blame", () =>
  withJobs({}, async (world) => {
    const closing = world.start("closing");
    const id = await world.ask({ name: "one", ms: 5_000 });
    await world.pass(3);
    world.start("heir");
    await closing.stop();
    await world.pass(8);
    assert.equal((await world.find(id)).status, "Success");
    const { runs, losses, fails } = await taskOf(world, id);
    assert.deepEqual([runs, losses, fails], [2, 0, 0]);
  }));

test("a job that ends its process each time is given up", () =>
  withJobs({}, async (world) => {
    const id = await world.ask({ name: "deadly", ms: 60_000 });
    for (let life = 0; life < lossesMax + 2; life += 1) {
      const worker = world.start("same");
      await world.pass(5);
      worker.kill();
    }
    const { status, message } = await world.find(id);
    assert.equal(status, "Error");
    assert.match(message, /lost 5 times/);
    assert.equal(world.spans.length, lossesMax);
  }));

test("a process without a store ends its job before another begins it", () =>
  withJobs({}, async (world) => {
    const cut = { isCut: false };
    const store: Store = {
      snapshot: (at) => (cut.isCut ? gone() : world.store.snapshot(at)),
      transact: (fn) => (cut.isCut ? gone() : world.store.transact(fn)),
      outlive: () => world.store.outlive(),
      close: async () => undefined,
    };
    world.start("cut", { store });
    const id = await world.ask({ name: "one", ms: 60_000 });
    await world.pass(3);
    world.start("heir");
    cut.isCut = true;
    await world.pass(40);
    const [first, second] = world.spans;
    assert.ok(first !== undefined && second !== undefined, "no worker took it over");
    assert.ok(first.endMs < 4_000 + giveUpMs, `it went on until ${first.endMs}`);
    assert.ok(second.startMs > first.endMs);
    cut.isCut = false;
    await world.pass(60);
    assert.equal((await world.find(id)).status, "Success");
    assert.equal(world.spans.length, 2);
  }));

const gone = () => Promise.reject(new IoError("io", "the metadata store is unavailable"));

test("a task that fails is tried again, later each time, and then has failed", () =>
  withJobs({}, async (world) => {
    world.start("a");
    const heals = await world.ask({ name: "heals", fails: 2 });
    const fails = await world.ask({ name: "fails", fails: 9 });
    await world.pass(120);
    assert.equal((await world.find(heals)).status, "Success");
    const { status, message } = await world.find(fails);
    assert.deepEqual([status, message], ["Error", "fails fails"]);
    const starts = world.spans.filter(({ task }) => task === "fails").map(({ startMs }) => startMs);
    const [first = 0, second = 0, third = 0, ...more] = starts;
    assert.deepEqual(more, []);
    assert.ok(second - first >= 5_000 && third - second >= 10_000);
  }));

test("who asks at another process to stop a job stops it", () =>
  withJobs({}, async (world) => {
    world.start("a");
    const running = await world.ask({ name: "running", ms: 60_000 });
    const waiting = await world.ask({ name: "waiting" });
    await world.pass(5);
    const stop = async (id: number) =>
      value(await persist(() => stopExecution(world.store, id, world.by())));
    assert.equal((await stop(waiting)).status, "Stopped");
    assert.equal((await stop(running)).status, "Running");
    await world.pass(2);
    assert.equal((await world.find(running)).status, "Stopped");
    assert.ok(Number.isFinite(world.spans[0]?.endMs), "the job goes on");
    assert.equal((await stop(running)).status, "Stopped");
    assert.equal(world.spans.length, 1);
    assert.match(await logOf(world, running), /stopped/);
  }));

test("a log of any length takes a bounded place, and keeps its beginning and its end", () =>
  withJobs({}, async (world) => {
    const run: Parameters<JobWorld["start"]>[1] = {
      kind: {
        async run({ env, log }) {
          for (let line = 0; line < 4_000; line += 1) {
            log.info(`line ${line} ${"x".repeat(1_000)}`);
            if (line % 20 === 0) await env.clock.sleep(1_000);
          }
        },
      },
    };
    world.start("a", run);
    const id = await world.ask({ name: "chatty" });
    await world.pass(300);
    assert.equal((await world.find(id)).status, "Success");
    const log = await logOf(world, id);
    assert.match(log, /line 0 x/);
    assert.match(log, /\n\[older lines were dropped\]\n/);
    assert.match(log, /line 3999 x+\n$/);
    assert.ok(log.length < (logPiecesMax + 1) * 16 * 1_024);
  }));

test("the history keeps the newest executions, and nothing of the others", () =>
  withJobs({}, async (world) => {
    world.start("a", { kind: { kept: 3 } });
    for (let count = 0; count < 8; count += 1) await world.ask({ name: `t${count}` });
    await world.pass(20);
    const kept = await world.read((reader) => listExecutions(reader, testVendor));
    assert.deepEqual(
      kept.map(({ id }) => id),
      [8, 7, 6],
    );
    const rows = await world.read((reader) => entriesOf(reader, "Sj"));
    assert.equal(rows.length, 3 * 4, "an execution, its place in the list, a task and its log");
  }));

test("idle workers write nothing", () =>
  withJobs({}, async (world) => {
    let writes = 0;
    const store: Store = {
      snapshot: (at) => world.store.snapshot(at),
      outlive: () => world.store.outlive(),
      close: async () => undefined,
      async transact(fn) {
        writes += 1;
        return await world.store.transact(fn);
      },
    };
    world.start("a", { store });
    await world.ask({ name: "one" });
    await world.pass(5);
    const before = writes;
    assert.ok(before > 0);
    await world.pass(600);
    assert.equal(writes, before);
  }));

for (const seed of [1, 2, 3, 4]) {
  test(`three processes that die and start again, on a store that fails in every way (seed ${seed})`, () =>
    withJobs({ seed, rates: strictStorm }, async (world) => {
      const { random } = world.env;
      const names = ["a", "b", "c"];
      const kind = { runsMax: 2 };
      const workers = names.map((name) => world.start(name, { kind }));
      const asked: number[] = [];
      for (let step = 0; step < 60; step += 1) {
        const fails = random.int(8) === 0 ? 1 : 0;
        asked.push(await world.ask({ name: `t${step}`, ms: random.int(8_000), fails }));
        await world.pass(random.int(6));
        if (random.int(8) > 0) continue;
        const index = random.int(names.length);
        if (random.int(3) === 0) await workers[index]?.stop();
        else workers[index]?.kill();
        await world.pass(random.int(40));
        workers[index] = world.start(names[index] ?? "", { kind });
      }
      for (let waited = 0; waited < 90 && (await queueRows(world)) > 0; waited += 1) {
        await world.pass(10);
      }
      for (const id of asked) assert.equal((await world.find(id)).status, "Success", `${id}`);
      assert.ok(togetherMost(world.spans) <= 2);
      for (let step = 0; step < 60; step += 1) {
        const most = togetherMost(world.spans, ({ task }) => task === `t${step}`);
        assert.equal(most, 1, `t${step} ran twice at once`);
      }
      assert.equal(await queueRows(world), 0);
    }));
}

test("a postponed task frees its slot, outlives its process and uses no attempt", () =>
  withJobs({}, async (world) => {
    const ran: unknown[] = [];
    const kind: Partial<JobKind> = {
      runsMax: 1,
      triesMax: 1,
      async run(_context, { name, waits = 0 }) {
        ran.push(name);
        if (waits !== 0) throw new JobPostponed(10_000, { name, waits: Number(waits) - 1 });
      },
    };
    const first = world.start("a", { kind });
    const id = await world.ask({ name: "waiting", waits: lossesMax });
    await world.ask({ name: "other" });
    await world.pass(5);
    assert.deepEqual(ran, ["waiting", "other"]);
    first.kill();
    world.start("a", { kind });
    await world.pass(12 * lossesMax);
    const { status, fails, losses } = await taskOf(world, id);
    assert.deepEqual([status, fails, losses, await logOf(world, id)], ["Success", 0, 0, ""]);
  }));

test("slow tasks that take every slot do not hold up another kind", () =>
  withMeta({}, async ({ env, calm: store }) => {
    const started: string[] = [];
    const kinds = ["SLOW", "OTHER"].map(
      (name): JobKind => ({
        effects: "none",
        name,
        runsMax: 2 * runsHereMax,
        triesMax: 1,
        kept: 100,
        async run(_context, _parameters, signal) {
          started.push(name);
          await env.clock.sleep(3_600_000, signal);
        },
      }),
    );
    const tasks = kinds.flatMap(({ name, runsMax }) =>
      Array.from({ length: runsMax }, () => ({ kind: name, parameters: {} })),
    );
    const request = {
      vendor: testVendor,
      attributes: {},
      tasks,
      nowMs: env.clock.now(),
      actor: null,
    };
    value(await startExecution(store, { ...request, trigger: "MANUAL" }));
    const closing = new AbortController();
    const running = runLoops(
      env,
      [createJobWorker(env, { store, kinds }, { owner: "a" }).loop],
      closing.signal,
    );
    await env.clock.sleep(5_000);
    closing.abort();
    await running;
    assert.deepEqual(started, [...Array(runsHereMax).fill("SLOW"), "OTHER"]);
  }));
