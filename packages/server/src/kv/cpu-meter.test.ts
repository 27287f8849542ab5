import assert from "node:assert/strict";
import { test } from "node:test";
import { createCpuMeter } from "./cpu-meter.ts";

test("the CPU meter reports the last window of ten seconds, and not a burst within one", () => {
  const now = { ms: 0, threadMs: 0, hostMs: 0 };
  const report = createCpuMeter({ monotonic: () => now.ms }, () => ({ ...now }));
  const after = (ms: number, threadIdleShare: number, idleCores: number) => {
    now.ms += ms;
    now.threadMs += threadIdleShare * ms;
    now.hostMs += idleCores * ms;
    return report();
  };
  assert.deepEqual(after(5_000, 0, 0), { hasIdleThread: true, hasBusyHost: false });
  assert.deepEqual(after(5_000, 1, 2), { hasIdleThread: true, hasBusyHost: false });
  assert.deepEqual(after(10_000, 0.1, 0.2), { hasIdleThread: false, hasBusyHost: true });
  assert.deepEqual(after(10_000, 0.1, 3), { hasIdleThread: false, hasBusyHost: false });
  assert.deepEqual(after(10_000, 0.1, Number.NaN), { hasIdleThread: false, hasBusyHost: false });
});
