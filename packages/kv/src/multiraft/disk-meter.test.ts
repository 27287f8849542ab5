import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskMeter } from "./disk-meter.ts";
import { isHungScore, isSlowScore } from "./slow-score.ts";

function write(meter: DiskMeter, ticks: number, bytes = 100): void {
  meter.begin(bytes, true);
  for (let tick = 0; tick < ticks; tick += 1) meter.tick();
  meter.end();
}

function ticksUntilRecovered(meter: DiskMeter): number {
  let ticks = 0;
  for (; isSlowScore(meter.score); ticks += 1) write(meter, 1);
  return ticks;
}

for (const [what, writes, ticks, bytes, isSlow] of [
  ["many writes of 200 ms", 100, 2, 100, false],
  ["one write of 1.5 s", 1, 15, 100, false],
  ["a snapshot of 96 MiB in 8 s", 1, 80, 96 * 2 ** 20, false],
  ["one write of 2.5 s", 1, 25, 100, true],
  ["ten writes of 400 ms", 10, 4, 100, true],
] as const) {
  test(`write meter: after ${what}, the disk is ${isSlow ? "slow" : "not slow"}`, () => {
    const meter = new DiskMeter();
    for (let count = 0; count < writes; count += 1) write(meter, ticks, bytes);
    assert.equal(isSlowScore(meter.score), isSlow);
  });
}

test("write meter: a disk that keeps hanging takes longer to recover each time, up to a limit", () => {
  const meter = new DiskMeter();
  const seconds = Array.from({ length: 6 }, () => {
    write(meter, 60);
    assert.ok(isHungScore(meter.score));
    return Math.round(ticksUntilRecovered(meter) / 10);
  });
  assert.deepEqual(seconds, [8, 13, 23, 43, 63, 63]);
});

test("a queue of reads that moves is not slow, but one read that stays is", () => {
  const meter = new DiskMeter();
  for (let tick = 0; tick < 100; tick += 1) meter.tickReads({});
  assert.equal(meter.score, 1);
  const stuck = {};
  for (let tick = 0; tick < 30; tick += 1) meter.tickReads(stuck);
  assert.ok(isSlowScore(meter.score));
});
