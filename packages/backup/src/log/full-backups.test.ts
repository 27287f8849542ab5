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

test("a backup that met range deletions needs the log from before the first to after the last", async () => {
  const source = createMemoryLogSource();
  const deps = { source, destination: createMemoryDestination() };
  const backups = new FullBackups(createTestEnv(), deps, {
    passphrase: null,
    keep: null,
    fullEveryMs,
  });
  const keys = { type: "deletion", start: Buffer.of(1), end: Buffer.of(2) } as const;
  const finish = async (timestamp: bigint) => {
    const doneAt = await source.now();
    backups.noteDeletion({ ...keys, timestamp, doneAt });
    return doneAt;
  };
  await finish(await source.now());
  const first = await source.now();
  await backups.take(signal);
  await finish(first);
  const last = await finish(await source.now());
  await backups.refresh();
  await finish(await source.now());
  const [base] = backups.basesOf({ start: 0n, bases: [] });
  assert.deepEqual([base?.timestamp, base?.from], [first - 1n, last]);
});
