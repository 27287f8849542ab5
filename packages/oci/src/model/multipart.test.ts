import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { checkParts, spacedRanges } from "../testing/multipart.ts";
import { computeDigest } from "./digest.ts";
import { createReadAheadBudget, multipartOf, type ReadRange } from "./multipart.ts";
import { parseRanges } from "./range.ts";

const KiB = 1024;
const content = randomBytes(6 * 1024 * KiB);
const blob = { digest: computeDigest(content, "sha512"), bytes: content.length };

function multipartFor(ranges: string): ReturnType<typeof multipartOf> {
  const parsed = parseRanges(`bytes=${ranges}`, content.length);
  assert.ok(parsed.type === "multipart");
  return multipartOf(blob, parsed.ranges);
}

/** Checks the response, and counts its reads. They reuse two buffers in turn, as the agent's do. */
async function send(ranges: string, budget = createReadAheadBudget()) {
  const seen = { reads: 0, bytes: 0, atOnce: 0 };
  let open = 0;
  const read: ReadRange = async function* ({ start, end }) {
    seen.reads++;
    seen.bytes += end - start;
    seen.atOnce = Math.max(seen.atOnce, ++open);
    await setImmediate();
    let [into, other] = [Buffer.alloc(7_001), Buffer.alloc(7_001)];
    for (let at = start; at < end; at += into.length) {
      yield into.subarray(0, content.copy(into, 0, at, end));
      [into, other] = [other, into];
    }
    open--;
  };
  const { freeBytes } = budget;
  const multipart = multipartFor(ranges);
  const chunks: Buffer[] = [];
  for await (const chunk of multipart.chunks(read, budget)) chunks.push(Buffer.from(chunk));
  const body = Buffer.concat(chunks);
  assert.equal(checkParts(multipart.type, body, content), ranges);
  assert.deepEqual([body.length, budget.freeBytes], [multipart.bytes, freeBytes]);
  return seen;
}

test("neighbouring ranges share a read, wherever its chunks end", async () => {
  assert.equal((await send("0-0,1-7000,7001-7001,7003-21003,50000-50001")).reads, 1);
  assert.equal((await send(spacedRanges(1_024, 1_000, 2 * KiB))).reads, 2);
});

test("distant ranges cost their own bytes, and are read together", async () => {
  const seen = await send(spacedRanges(100, 10, 50 * KiB));
  assert.deepEqual(seen, { reads: 100, bytes: 1_000, atOnce: 16 });
});

test("large ranges are streamed among small ones, in the order of the request", async () => {
  const seen = await send(
    "5000000-5000009,0-2000000,2000001-2000005,3000000-4999999,2500000-2500000",
  );
  assert.equal(seen.reads, 5);
});

test("memory limits how far a response reads ahead", async () => {
  assert.equal((await send(spacedRanges(6, 900 * KiB, 1_000 * KiB))).atOnce, 4);
  const seen = await send(spacedRanges(10, 10, 20), { freeBytes: 0 });
  assert.deepEqual(seen, { reads: 10, bytes: 100, atOnce: 1 });
});

test("a failed read comes before the first chunk, and no ending keeps any memory", async () => {
  const budget = createReadAheadBudget();
  const { chunks } = multipartFor(spacedRanges(50, 10, 100 * KiB));
  const readUpTo = (limit: number): ReadRange =>
    async function* ({ start, end }) {
      if (end > limit) throw new Error("lost");
      yield content.subarray(start, end);
    };
  await assert.rejects(chunks(readUpTo(500 * KiB), budget).next(), /lost/);
  await assert.rejects(buffer(chunks(readUpTo(3_000 * KiB), budget)), /lost/);
  for await (const _ of chunks(readUpTo(content.length), budget)) break;
  await setImmediate();
  assert.deepEqual(budget, createReadAheadBudget());
});
