import { ok } from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { limitHeap, semiSpaceBytes, trimOnGrowth } from "./heap.ts";

const MiB = 1024 * 1024;

test("the young generation stops growing at its limit while objects survive", async () => {
  const limit = Math.max(semiSpaceBytes(), 4 * MiB);
  limitHeap({ heapGrowthPercent: 100, semiSpaceBytes: limit });
  const kept = [];
  for (let turn = 0; turn < 2_000; turn += 1) {
    for (let n = 0; n < 1_000; n += 1) kept[(turn * 1_000 + n) % 200_000] = { n, list: [n] };
    await setImmediate();
  }
  ok(semiSpaceBytes() < 2.5 * limit, `${semiSpaceBytes()} bytes with a limit of ${limit}`);
});

test("the allocator is trimmed after the process has grown", async () => {
  let trims = 0;
  trimOnGrowth(() => (trims += 1));
  const kept = [];
  while (trims === 0 && kept.length < 512) {
    kept.push([Buffer.alloc(MiB, 1), Array.from({ length: 5_000 }, (_, n) => ({ n }))]);
    await setImmediate();
  }
  ok(trims > 0);
});
