import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { errorMessage } from "@sampan/env";
import { setMemoryBudget } from "@sampan/env/memory";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { cutIntoPieces, gatherMs } from "./piece-cutter.ts";

const size = 65_536;
const content = randomBytes(49 * size + 7);
const chunkBytes = 50_000;
/** The chunks before this one end in the middle of piece 10. */
const middle = 14;

interface Stream {
  readonly pauseMs?: (chunk: number) => number;
  readonly breaksAt?: number;
  readonly fullAt?: number;
  readonly budgetBytes?: number;
}

/** Returns the length of each run, the longest wait of a complete piece, and the error. */
async function cut({ pauseMs, breaksAt, fullAt, budgetBytes = 2 ** 30 }: Stream) {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const budget = setMemoryBudget(env, budgetBytes);
  const arrivals: number[] = [];
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at !== breaksAt; at++) {
      await env.clock.sleep(pauseMs?.(at) ?? 0);
      arrivals.push(env.clock.monotonic());
      yield content.subarray(at * chunkBytes, (at + 1) * chunkBytes);
    }
    throw new Error("broken");
  }
  const lengths: number[] = [];
  let waitMs = 0;
  const run = {
    bytes: content.length,
    first: 0,
    count: 50,
    gather: { env, countMax: 16, mayJoin: () => true },
  };
  const cutting = cutIntoPieces(chunks(), run, async (first, taken) => {
    const arrivedMs = arrivals[Math.floor(((first + 1) * size) / chunkBytes)] ?? Infinity;
    waitMs = Math.max(waitMs, env.clock.monotonic() - arrivedMs);
    lengths.push(Math.ceil(taken.length / size));
    await env.clock.sleep(10);
    if (first === fullAt) throw new Error("full");
    assert.ok(content.subarray(first * size, first * size + taken.length).equals(taken));
  });
  const error = await world.drive(cutting.then(() => null, errorMessage));
  assert.equal(budget.usage("optional").bytes, 0);
  return { lengths, waitMs, error };
}

const singles = Array.from({ length: 50 }, () => 1);
const pause = (ms: number) => (chunk: number) => (chunk === middle ? ms : 0);

const cases: readonly [string, Stream, Awaited<ReturnType<typeof cut>>][] = [
  [
    "the runs of a fast stream double",
    {},
    { lengths: [1, 1, 2, 4, 8, 16, 16, 2], waitMs: 0, error: null },
  ],
  [
    "no piece of a slow stream waits",
    { pauseMs: () => 30 },
    { lengths: singles, waitMs: 0, error: null },
  ],
  [
    "a spent budget allows no runs",
    { budgetBytes: size },
    { lengths: singles, waitMs: 0, error: null },
  ],
  [
    "a pause ends a run, and the next chunk waits until it is stored",
    { pauseMs: pause(gatherMs + 5) },
    { lengths: [1, 1, 2, 4, 2, 10, 16, 14], waitMs: gatherMs, error: null },
  ],
  [
    "a broken stream keeps its complete pieces",
    { breaksAt: middle },
    { lengths: [1, 1, 2, 4, 2], waitMs: 0, error: "broken" },
  ],
  [
    "a write that fails during a pause ends the read",
    { pauseMs: pause(1_000), fullAt: 8 },
    { lengths: [1, 1, 2, 4, 2], waitMs: gatherMs, error: "full" },
  ],
];

for (const [name, stream, expected] of cases) {
  test(name, async () => assert.deepEqual(await cut(stream), expected));
}

test("of large chunks, only a piece that spans two of them is copied", async () => {
  const { env } = createSimulatedWorld(1);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield content.subarray(0, 20 * size + 1);
    yield content.subarray(20 * size + 1);
  }
  const gather = { env, countMax: 16, mayJoin: (piece: number) => piece !== 40 };
  const runs: string[] = [];
  const parts: Buffer[] = [];
  await cutIntoPieces(
    chunks(),
    { bytes: content.length, first: 0, count: 50, gather },
    async (first, taken) => {
      runs.push(taken.buffer === content.buffer ? `${first}` : `${first} copied`);
      parts.push(Buffer.from(taken));
    },
  );
  assert.deepEqual(runs, ["0", "16", "20 copied", "21", "37", "40"]);
  assert.ok(Buffer.concat(parts).equals(content));
});

test("a later stream reuses a run buffer, unless a failure may have left it in use", async () => {
  const { env } = createSimulatedWorld(1);
  setMemoryBudget(env, 2 ** 30);
  const gather = { env, countMax: 64, mayJoin: () => true };
  const memories: ArrayBufferLike[] = [];
  for (const fails of [false, true, false]) {
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < content.length; at += size) yield content.subarray(at, at + size);
    };
    const run = { bytes: content.length, first: 0, count: 50, gather };
    const done = cutIntoPieces(chunks(), run, async (first, pieces) => {
      if (first === 0) memories.push(pieces.buffer);
      if (fails) throw new Error("the disk is full");
      assert.ok(content.subarray(first * size, first * size + pieces.length).equals(pieces));
    });
    await (fails ? assert.rejects(done, /disk is full/) : done);
  }
  assert.deepEqual([memories[1] === memories[0], memories[2] === memories[0]], [true, false]);
});
