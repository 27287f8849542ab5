import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestEnv, signal } from "../testing/fixtures.ts";
import { createMemoryDestination } from "../testing/memory-destination.ts";
import { createMemoryLogSource } from "../testing/memory-log-source.ts";
import { FullBackups } from "./full-backups.ts";

const fullEveryMs = 3_600_000;

test("only backups in close succession lengthen the pause before the next", async () => {
  const source = createMemoryLogSource();
  const base = createTestEnv();
  const env = { ...base, clock: { ...base.clock, monotonic: () => source.timeMs } };
  const deps = { source, destination: createMemoryDestination() };
  const backups = new FullBackups(env, deps, { passphrase: null, keep: null, fullEveryMs });
  const log = { start: 0n, bases: [] };
  const pausesMs: number[] = [];
  for (const waitMs of [0, fullEveryMs, fullEveryMs, 10_000, 10_000, fullEveryMs]) {
    source.timeMs += waitMs;
    await backups.schedule(log);
    await backups.take(signal);
    pausesMs.push((await backups.schedule(log)).pauseMs);
  }
  assert.deepEqual(pausesMs, [2_000, 2_000, 2_000, 4_000, 8_000, 2_000]);
});
