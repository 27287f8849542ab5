import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../engine/memory.ts";
import { ClusterTime } from "./cluster-time.ts";

const hour = 3_600_000;
const year = 365 * 24 * hour;

function newNode() {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const engine = createMemoryEngine(world.env, {});
  const open = () => world.drive(ClusterTime.open(clock, engine, Buffer.of(1)));
  const pass = (ms: number) => world.drive(clock.sleep(ms));
  const startMs = clock.now();
  return {
    open,
    pass,
    realMs: () => Math.floor(startMs + clock.monotonic()),
    step: (ms: number) => world.main.jumpWallClock(ms),
    async runBriefly(time: ClusterTime) {
      const stop = new AbortController();
      clock.timer(1_000, () => stop.abort());
      await world.drive(time.run(stop.signal));
    },
  };
}

function near(actualMs: number, expectedMs: number): void {
  assert.ok(Math.abs(actualMs - expectedMs) < 2_000, `off by ${actualMs - expectedMs} ms`);
}

for (const byMs of [8 * hour, year, -8 * hour, -year, -newNode().realMs()]) {
  test(`a step of ${byMs / hour} hours changes no expiry, also after a restart`, async () => {
    const { open, pass, realMs, runBriefly, step } = newNode();
    const time = await open();
    step(byMs);
    await runBriefly(time);
    near(time.expiryMs(year), realMs() + year);
    const restarted = await open();
    near(restarted.nowMs(), realMs());
    step(-byMs);
    await pass(hour);
    near(restarted.earliestMs(), realMs());
  });

  test(`a start with an error of ${byMs / hour} hours deletes nothing early`, async () => {
    const { open, realMs, runBriefly, step } = newNode();
    await runBriefly(await open());
    step(byMs);
    const time = await open();
    near(time.earliestMs(), realMs());
    near(time.expiryMs(hour), realMs() + hour + Math.max(byMs, 0));
  });
}

test("a leap counts after a day, and a TTL that spans that moment keeps its length", async () => {
  const { open, pass, realMs, step } = newNode();
  const time = await open();
  step(8 * hour);
  near(time.nowMs(), realMs());
  await pass(23 * hour);
  const expiryMs = time.expiryMs(3 * hour);
  await pass(2 * hour);
  near(time.earliestMs(), realMs() + 8 * hour);
  near(expiryMs - time.nowMs(), hour);
});

test("a clock that had never been set is followed as soon as it is", async () => {
  const { open, realMs, step } = newNode();
  step(-realMs());
  const time = await open();
  step(realMs());
  near(time.nowMs(), realMs());
});

test("a clock that was always ahead of the others is not believed after a restart", async () => {
  const { open, realMs, runBriefly, step } = newNode();
  step(year);
  const time = await open();
  time.agree(realMs());
  await runBriefly(time);
  near((await open()).nowMs(), realMs());
});

for (const lateMs of [year / 12, year, newNode().realMs()]) {
  test(`a shared correction of ${Math.round(lateMs / hour)} hours deletes no key for a day`, async () => {
    const { open, pass, realMs, step } = newNode();
    step(-lateMs);
    const time = await open();
    time.agree(realMs() - lateMs);
    const expiryMs = time.expiryMs(48 * hour);
    step(lateMs);
    time.agree(realMs());
    near(time.earliestMs(), realMs() - lateMs);
    await pass(23 * hour);
    assert.ok(time.earliestMs() < expiryMs);
    await pass(2 * hour);
    near(time.earliestMs(), realMs());
  });
}

for (const restMs of [0, hour]) {
  test(`a right clock waits a day when the others come within ${restMs / hour} hours of it`, async () => {
    const { open, pass, realMs, runBriefly } = newNode();
    let time = await open();
    async function agreeFor(hours: number, lateMs: number): Promise<void> {
      for (let passed = 0; passed < hours; passed += 1) {
        await pass(hour);
        time.agree(realMs() - lateMs);
      }
    }
    await agreeFor(47, year);
    await agreeFor(1, restMs);
    near(time.nowMs(), realMs() - restMs);
    await runBriefly(time);
    time = await open();
    await agreeFor(22, restMs);
    near(time.earliestMs(), realMs() - year);
    await agreeFor(2, restMs);
    near(time.earliestMs(), realMs() - restMs);
  });
}
