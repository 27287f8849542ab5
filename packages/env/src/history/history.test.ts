// Tests a history on a simulated clock: its values, restarts, bad files and wrong clocks.

import assert from "node:assert/strict";
import test from "node:test";
import { crc32 } from "node:zlib";
import { createSimulatedWorld } from "../simulated/index.ts";
import { createHistory, type HistoryDeps } from "./history.ts";
import type { Span } from "./points.core.ts";
import type { Series } from "./sampler.ts";

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];

function createMachine() {
  const world = createSimulatedWorld(1);
  const disk: { file: Uint8Array | null } = { file: null };
  /** Ends on a step of every span. */
  const align = () =>
    world.runUntil(world.nowMs() + 2 * hourMs - (world.env.clock.now() % (2 * hourMs)));
  let starts = 0;
  function start(deps: Partial<HistoryDeps> = {}) {
    const process = world.process(`run ${starts++}`);
    const { clock } = process.env;
    process.jumpWallClock(world.env.clock.now() - clock.now());
    const series: Series[] = [
      { name: "rate", unit: "per-second", kind: "counter", read: () => clock.monotonic() / 200 },
      { name: "level", unit: "count", kind: "gauge", read: () => 7 },
    ];
    const save = async (bytes: Uint8Array) => {
      disk.file = bytes;
    };
    const history = createHistory(process.env, {
      series,
      load: async () => disk.file,
      save,
      ...deps,
    });
    const stopping = new AbortController();
    const running = history.run(stopping.signal);
    const values = (span: Span, at = 0) => history.read(span).series[at]?.values ?? [];
    return {
      process,
      values,
      known: (span: Span, at = 0) => values(span, at).filter((value) => value !== null),
      stop() {
        stopping.abort();
        return world.drive(running);
      },
    };
  }
  const pass = (ms: number) => world.runUntil(world.nowMs() + ms);
  const warnings = () =>
    world.lines.filter(({ level }) => level === "warn").map((line) => line.message);
  return { disk, align, start, pass, warnings };
}

test("each span shows a counter as a rate and a gauge as a level, in a file of a fixed size", async () => {
  const { align, disk, pass, start } = createMachine();
  await align();
  const run = start();
  await pass(5 * minuteMs);
  const size = disk.file?.length;
  await pass(3 * hourMs - 5 * minuteMs);
  assert.deepEqual(run.values("hour"), Array(360).fill(5));
  assert.deepEqual(run.values("day", 1), [...Array(252).fill(null), ...Array(36).fill(7)]);
  assert.deepEqual(run.values("month"), [...Array(370).fill(null), 5, 5]);
  assert.equal(disk.file?.length, size);
});

test("a mean is weighted by its events, and a counter that falls leaves a gap", async () => {
  const { align, pass, start } = createMachine();
  await align();
  let [seconds, count] = [0, 0];
  const run = start({
    series: [
      { name: "latency", unit: "seconds", kind: "mean", read: () => seconds, count: () => count },
      { name: "requests", unit: "per-second", kind: "counter", read: () => count },
    ],
  });
  for (const totals of [
    [1, 1],
    [1, 1],
    [2, 100],
    [0, 0],
  ] as const) {
    [seconds, count] = totals;
    await pass(10_000);
  }
  assert.deepEqual(run.values("hour").slice(-4), [1, null, 0.010101, null]);
  assert.deepEqual(run.values("hour", 1).slice(-4), [0.1, 0, 9.9, null]);
  assert.deepEqual(run.known("day"), [0.02]);
});

test("a stop loses nothing, a kill loses at most two minutes, and downtime is a gap", async () => {
  const { align, pass, start } = createMachine();
  await align();
  const first = start();
  await pass(3 * minuteMs);
  await first.stop();
  await pass(10 * minuteMs);
  const second = start();
  await pass(5 * minuteMs);
  second.process.kill();
  const third = start();
  await pass(minuteMs);
  const marks = third.values("hour").map((value) => (value === null ? "-" : value));
  assert.match(marks.join(""), /^-+5{18}-{60}5{23,24}-{6,7}5{6}$/);
  assert.deepEqual(third.known("month"), [5]);
});

test("a damaged or newer file is replaced, and a series that is new starts empty", async () => {
  const { disk, pass, start, warnings } = createMachine();
  const first = start();
  await pass(minuteMs);
  await first.stop();
  const good = Buffer.from(disk.file ?? []);
  const newer = Buffer.from(good.toString("latin1").replace('"format":1', '"format":2'), "latin1");
  newer.writeUInt32LE(crc32(newer.subarray(4)));
  const flipped = good.map((byte, at) => (at === 5_000 ? byte ^ 1 : byte));
  for (const file of [newer, flipped, good.subarray(0, 900), Buffer.from("\n"), Buffer.alloc(0)]) {
    disk.file = file;
    const run = start();
    await pass(1);
    assert.deepEqual(run.known("hour"), []);
    run.process.kill();
  }
  assert.equal(warnings().length, 5);
  disk.file = good;
  const gauge = { unit: "count", kind: "gauge", read: () => null } as const;
  const run = start({ series: ["other", "level"].map((name) => ({ name, ...gauge })) });
  await pass(1);
  assert.deepEqual([run.known("month"), run.known("month", 1)], [[], [7]]);
});

test("a disk that fails is reported once, and erases nothing", async () => {
  const { align, disk, pass, start, warnings } = createMachine();
  await align();
  const first = start();
  await pass(minuteMs);
  await first.stop();
  let failing: "load" | "save" | null = "load";
  const second = start({
    load: async () => (failing === "load" ? Promise.reject(new Error("EIO")) : disk.file),
    async save(bytes) {
      if (failing === "save") throw new Error("ENOSPC");
      disk.file = bytes;
    },
  });
  await pass(5 * minuteMs);
  assert.equal(second.known("hour").length, 30);
  failing = "save";
  await pass(5 * minuteMs);
  failing = null;
  await second.stop();
  const third = start();
  await pass(1);
  assert.equal(third.known("hour").length, 66);
  assert.equal(warnings().length, 1);
});

for (const leapMs of [400 * dayMs, -400 * dayMs, 31 * dayMs - 3 * hourMs, -30_000 * dayMs]) {
  test(`a clock that is wrong by ${leapMs / dayMs} days costs at most one point of the month`, async () => {
    const { align, pass, start } = createMachine();
    await align();
    const run = start();
    await pass(6 * hourMs + 5_000);
    run.process.jumpWallClock(leapMs);
    await pass(5 * minuteMs);
    run.process.jumpWallClock(-leapMs);
    await pass(minuteMs);
    assert.ok(run.known("month").length >= 3);
    assert.deepEqual([...new Set(run.known("month"))], [5]);
  });
}
