// Runs in its own process, because it measures memory.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { PageWriter } from "../../engine/row-page.ts";
import type { Draft } from "../../proto/codec.ts";
import { RequestType } from "../../proto/coprocessor.ts";
import { AnalyzeReq, DAGRequest, type Expr } from "../../proto/tipb.ts";
import { Evaluation } from "./evaluation.ts";
import { sizesOf } from "./sizes.ts";
import { columns, openTableStore, rowKey, rowValue, textsOf } from "./testing/table-store.ts";

const MiB = 2 ** 20;
const int = { tp: 8 };
const string = { tp: 253, collate: -46, flen: -1 };
const signatures = { HexStrArg: 7021, Right: 7048, Space: 7051, PlusInt: 203 };

function intOf(value: number): Draft<Expr> {
  const val = Buffer.from("8000000000000000", "hex");
  val.writeUInt32BE(value, 4);
  return { tp: 1, val, fieldType: int };
}

function callOf(name: keyof typeof signatures, ...children: Draft<Expr>[]): Draft<Expr> {
  return { tp: 10000, sig: signatures[name], children, fieldType: string };
}

const spaces = (count: number): Draft<Expr> => callOf("Space", intOf(count));

function projecting(exprs: readonly Draft<Expr>[], outputOffsets = [0]): Buffer {
  const executors = [{ tblScan: { columns } }, { tp: 11, projection: { exprs } }];
  return DAGRequest.encode({ executors, outputOffsets });
}

test("a small request ends as soon as one row is costly", () => {
  const text = { ...intOf(1), tp: 201, fieldType: { tp: 15, collate: -46 } };
  const outcomeOf = (data: Buffer, msPerLook = 0) => {
    let now = 0;
    const batch = new PageWriter();
    for (let handle = 0; handle < 20; handle++)
      batch.add(rowKey(handle), rowValue("x".repeat(100)));
    const clock = { monotonic: () => msPerLook * ++now } as never;
    const job = { tp: RequestType.dag, data, pageRows: 0, size: sizesOf(256 * MiB).small };
    const evaluation = new Evaluation({ clock, random: createSimulatedRandom(1, "query") }, job);
    return evaluation.push(batch.finish(), true)?.type;
  };
  assert.equal(outcomeOf(projecting([text])), "result");
  // The clock is read after each costly row, but not after each cheap one.
  assert.equal(outcomeOf(projecting([text]), 1), "result");
  assert.equal(outcomeOf(projecting([callOf("Right", spaces(4000), intOf(1))]), 1), "exceeded");
  const sum = {
    tp: 10000,
    sig: signatures.PlusInt,
    children: [intOf(1), intOf(2)],
    fieldType: int,
  };
  assert.equal(outcomeOf(projecting(Array(64).fill(sum))), "result");
  assert.equal(outcomeOf(projecting(Array(64).fill(sum)), 1), "exceeded");
  assert.equal(outcomeOf(projecting([callOf("HexStrArg", spaces(16 * MiB))])), "exceeded");
  assert.equal(outcomeOf(projecting([text], Array(16_000).fill(0))), "exceeded");
});

test("batches keep to a small request's time, however wide its rows or short its ranges", () => {
  const outcomeOf = (fields: Draft<DAGRequest>, ranges: number, msPerLook: number) => {
    let now = 0;
    const batch = new PageWriter();
    for (let handle = 0; handle < 20 * ranges; handle++) {
      batch.add(rowKey(handle), rowValue("x"));
      if (handle % 20 === 19) batch.endRange();
    }
    const data = DAGRequest.encode({ executors: [{ tblScan: { columns } }], ...fields });
    const job = { tp: RequestType.dag, data, pageRows: 0, size: sizesOf(256 * MiB).small };
    const clock = { monotonic: () => msPerLook * ++now } as never;
    const evaluation = new Evaluation({ clock, random: createSimulatedRandom(1, "query") }, job);
    return evaluation.push(batch.finish(), true)?.type;
  };
  const wide = { outputOffsets: Array(4096).fill(0) };
  const counting = { outputOffsets: [0], collectRangeCounts: true };
  assert.deepEqual([outcomeOf(wide, 1, 0), outcomeOf(counting, 50, 0)], ["result", "result"]);
  assert.deepEqual([outcomeOf(wide, 1, 1), outcomeOf(counting, 50, 1)], ["exceeded", "exceeded"]);
});

test("a top N stops at the response's limit while it emits its rows", () => {
  const text = { ...intOf(1), tp: 201, fieldType: { tp: 15, collate: -46 } };
  const batch = new PageWriter();
  for (let handle = 0; handle < 200; handle++) batch.add(rowKey(handle), rowValue("x".repeat(200)));
  const topN = { tp: 4, topN: { orderBy: [{ expr: text }], limit: 200n } };
  const data = DAGRequest.encode({
    executors: [{ tblScan: { columns } }, topN],
    outputOffsets: Array(4000).fill(1),
  });
  const job = { tp: RequestType.dag, data, pageRows: 0, size: sizesOf(256 * MiB).small };
  const env = { clock: { monotonic: () => 0 } as never, random: createSimulatedRandom(1, "query") };
  const before = process.memoryUsage().arrayBuffers;
  const outcome = new Evaluation(env, job).push(batch.finish(), true);
  assert.match(outcome?.type === "exceeded" ? outcome.message : "", /response from one region/);
  assert.ok(process.memoryUsage().arrayBuffers - before < 32 * MiB);
});

test("ANALYZE stops as soon as its samples exceed the response's limit", () => {
  const colReq = { columnsInfo: columns, sampleRate: 1, sketchSize: 100n };
  const data = AnalyzeReq.encode({ tp: 5, colReq });
  const job = { tp: RequestType.analyze, data, pageRows: 0, size: sizesOf(MiB).large };
  const env = { clock: { monotonic: () => 0 } as never, random: createSimulatedRandom(1, "query") };
  const batch = new PageWriter();
  for (let handle = 0; handle < 10_000; handle++)
    batch.add(rowKey(handle), rowValue("x".repeat(200)));
  assert.equal(new Evaluation(env, job).push(batch.finish(), false)?.type, "exceeded");
});

test("a request gets the size that it needs, and an error beyond the largest", async (t) => {
  const { query, write } = await openTableStore(t, { queryThreads: 1 });
  await write(10n, [[0, "row"]]);
  const endOf = (expr: Draft<Expr>) =>
    query({ data: projecting([callOf("Right", expr, intOf(2))]) });
  for (const count of [100, MiB, 9 * MiB])
    assert.deepEqual(textsOf(await endOf(spaces(count))), ["  "]);
  const wide = await query({ data: projecting(Array(1000).fill(spaces(16 * MiB))) });
  assert.match(wide.otherError, /has more than 134217728 bytes/);
  assert.deepEqual(textsOf(await query({})), ["row"]);
});
