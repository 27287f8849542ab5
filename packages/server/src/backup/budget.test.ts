import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createBackup } from "@sampan/backup";
import { createMemoryDestination, createMemorySource } from "@sampan/backup/testing";
import { IoError } from "@sampan/env";
import { MemoryBudget } from "@sampan/env/memory";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { withinBudget } from "./budget.ts";

const MiB = 1024 * 1024;

function setUp(signal: AbortSignal) {
  const { env } = createSimulatedWorld(1);
  const budget = new MemoryBudget(env.clock, MiB);
  const source = createMemorySource({ blobs: [1, 2, 3].map((byte) => Buffer.alloc(MiB, byte)) });
  const destination = createMemoryDestination();
  const backUp = () =>
    withinBudget(budget, { source, destination }, signal, (ends) =>
      createBackup(env, ends, { keep: 1 }, signal),
    );
  return { backUp, budget, destination };
}

test("under a small budget, a backup copies one blob at a time", async (context) => {
  const { backUp, budget, destination } = setUp(context.signal);
  const steps: string[] = [];
  destination.beforeChange = (_, path) => {
    if (path.startsWith("blobs/")) steps.push(`blob ${budget.usedBytes / MiB}`);
  };
  equal((await backUp()).copiedBlobs, 3);
  deepEqual(steps, ["blob 1", "blob 1", "blob 1"]);
  equal(budget.usedBytes, 0);
});

test("a failed backup returns its memory", async (context) => {
  for (const folder of ["", "blobs/"]) {
    const { backUp, budget, destination } = setUp(context.signal);
    destination.beforeChange = (_, path) => {
      if (path.startsWith(folder)) throw new IoError("disk-full", "no space");
    };
    await rejects(backUp(), /no space/);
    equal(budget.usedBytes, 0);
  }
});

test("a scan starts at once during any write of a backup", async (context) => {
  const { backUp, budget, destination } = setUp(context.signal);
  const { write } = destination;
  const waiting = new Set<number>();
  context.mock.method(destination, "write", async (...args: Parameters<typeof write>) => {
    void budget.take("job", 64 * MiB).then((scan) => scan.release());
    waiting.add(budget.usage("job").waiting);
    await write(...args);
  });
  await backUp();
  deepEqual([...waiting], [0]);
});
