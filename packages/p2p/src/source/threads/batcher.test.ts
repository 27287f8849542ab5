import { deepEqual, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { runBytesMax } from "../../core/runs.ts";
import { Batcher, partialMs } from "./batcher.ts";

const pieceBytes = 1_000_000;
const chunkBytes = 70_000;
const content = Buffer.alloc(14 * pieceBytes + 7, randomBytes(100_003));

/** Returns the offset in the blob at which each batch ends. */
async function ends({ start = 0, chunkMs = 0, readerMs = 0 }): Promise<number[]> {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const offsets: number[] = [];
  let requestedMs = clock.monotonic();
  const batcher = new Batcher(clock, { start, pieceBytes }, (batch) => {
    const at = offsets.at(-1) ?? start;
    ok(content.subarray(at, at + batch.byteLength).equals(new Uint8Array(batch)));
    ok(clock.monotonic() - requestedMs <= Math.max(partialMs, chunkMs), "the reader starves");
    offsets.push(at + batch.byteLength);
    requestedMs = clock.monotonic() + readerMs;
    clock.timer(readerMs, () => batcher.request());
  });
  const feed = async (): Promise<void> => {
    batcher.request();
    for (let at = start; at < content.length; at += chunkBytes) {
      await clock.sleep(chunkMs);
      ok(at - (offsets.at(-1) ?? start) <= runBytesMax, "too much is read ahead");
      await batcher.add(content.subarray(at, at + chunkBytes));
    }
    await batcher.finish();
  };
  await world.drive(feed());
  deepEqual(offsets.pop(), content.length);
  return offsets.map((offset) => offset / pieceBytes);
}

test("batches double up to their limit, however slow the reader is", async () => {
  deepEqual(await ends({}), [1, 2, 4, 8, 12]);
  deepEqual(await ends({ readerMs: 5_000 }), [1, 2, 4, 8, 12]);
});

test("batches end with a block, wherever the body begins", async () => {
  deepEqual(await ends({ start: 5_000_001 }), [6, 7, 8, 10, 12]);
});

test("a slower source delivers each piece when it is complete", async () => {
  deepEqual(await ends({ start: 8 * pieceBytes, chunkMs: 4 }), [9, 10, 11, 12, 13, 14]);
});

test("a very slow source delivers parts of pieces", async () => {
  for (const chunkMs of [30, 1_000]) ok(!(await ends({ chunkMs })).every(Number.isInteger));
});
