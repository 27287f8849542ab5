import { equal, ok } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { growthPercent, limitHeap, semiSpaceBytes, trimOnGrowth } from "./heap.ts";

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

test("a small heap on a starved CPU may grow further than planned", () => {
  const plan = { heapGrowthPercent: 100, semiSpaceBytes: MiB, starvedGrowthBytes: 120 * MiB };
  const load = { collectionMs: 150, heapBytes: 40 * MiB, bufferBytes: 80 * MiB };
  equal(growthPercent(plan, load), 300);
  equal(growthPercent(plan, { ...load, heapBytes: 400 * MiB }), 100);
  equal(growthPercent(plan, { ...load, collectionMs: 5 }), 100);
});

test("a small heap may grow by the size of its buffers, up to a limit", () => {
  const plan = { heapGrowthPercent: 100, semiSpaceBytes: MiB, bufferGrowthBytes: 60 * MiB };
  const load = { collectionMs: 5, heapBytes: 20 * MiB, bufferBytes: 40 * MiB };
  equal(growthPercent(plan, load), 200);
  equal(growthPercent(plan, { ...load, bufferBytes: 500 * MiB }), 300);
  equal(growthPercent(plan, { ...load, bufferBytes: 3 * MiB }), 100);
  equal(growthPercent(plan, { ...load, heapBytes: 400 * MiB }), 100);
});

test("a small heap may grow by a least amount, whatever its buffers take", () => {
  const plan = { heapGrowthPercent: 50, semiSpaceBytes: MiB, growthBytesMin: 60 * MiB };
  const load = { collectionMs: 5, heapBytes: 20 * MiB, bufferBytes: 0 };
  equal(growthPercent(plan, load), 300);
  equal(growthPercent(plan, { ...load, heapBytes: 400 * MiB }), 50);
});

const situations = {
  "before the event loop runs": "",
  "after a thread has started": `
    for (let turn = 0; turn < 100; turn += 1) await setImmediate(new Array(10_000));
    await once(new Worker("", { eval: true }), "exit");`,
};
for (const [name, prelude] of Object.entries(situations)) {
  test(`the young generation does not grow beyond its limit ${name}`, () => {
    // The test runner starts its own processes with a large young generation.
    const script = `
      import { once } from "node:events";
      import { setImmediate } from "node:timers/promises";
      import { Worker } from "node:worker_threads";
      import { limitHeap, semiSpaceBytes } from "${new URL("./heap.js", import.meta.url)}";
      limitHeap({ heapGrowthPercent: 100, semiSpaceBytes: 1 });
      ${prelude}
      const before = semiSpaceBytes();
      Array.from({ length: 300_000 }, (_, n) => ({ list: [n] }));
      process.stdout.write(String(semiSpaceBytes() / before));`;
    const growth = Number(
      execFileSync(process.execPath, ["--input-type=module", "--eval", script]),
    );
    // Without the limit it grows eightfold. With it, V8 may still add a few pages.
    ok(growth < 4, `it has grown by a factor of ${growth}`);
  });
}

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
