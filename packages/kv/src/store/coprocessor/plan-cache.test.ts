import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { PageWriter } from "../../engine/row-page.ts";
import type { Draft } from "../../proto/codec.ts";
import { RequestType } from "../../proto/coprocessor.ts";
import { DAGRequest, type Expr, SelectResponse } from "../../proto/tipb.ts";
import { Evaluation } from "./evaluation.ts";
import { PlanCache } from "./plan-cache.ts";
import { sizesOf } from "./sizes.ts";
import { columns, rowKey, rowValue, scanOf, textsOf } from "./testing/table-store.ts";

const { small } = sizesOf(2 ** 20);
const int = { tp: 8 };
const string = { tp: 253, collate: -46, flen: -1 };
const zero = Buffer.from("8000000000000000", "hex");
const text = {
  tp: 201,
  val: Buffer.from("8000000000000001", "hex"),
  fieldType: { tp: 15, collate: -46 },
};
const signatures = { CastStringAsInt: 30, CastDurationAsTime: 54, InReal: 4002, UUID: 4569 };
const truncateAsWarning = 2n;

function projecting(expr: Draft<Expr>, fields: Draft<DAGRequest> = {}): Buffer {
  const executors = [{ tblScan: { columns } }, { tp: 11, projection: { exprs: [expr] } }];
  return DAGRequest.encode({ executors, outputOffsets: [0], flags: truncateAsWarning, ...fields });
}

function start(plans: PlanCache | null, data: Buffer, nowMs = 0): Evaluation {
  const clock = { monotonic: () => 0, now: () => nowMs } as never;
  const env = { clock, random: createSimulatedRandom(nowMs, "plans") };
  return new Evaluation(env, { tp: RequestType.dag, data, pageRows: 0, size: small }, plans);
}

function batchOf(texts: readonly string[]): Buffer {
  const batch = new PageWriter();
  for (const [handle, each] of texts.entries()) batch.add(rowKey(handle), rowValue(each));
  return batch.finish();
}

function finish(evaluation: Evaluation, texts: readonly string[]): Buffer {
  const outcome = evaluation.push(batchOf(texts), true);
  assert.equal(outcome?.type, "result");
  return outcome.data as Buffer;
}

function decoded(data: Buffer): SelectResponse {
  const response = SelectResponse.decode(data);
  assert.ok(response.ok);
  return response.value;
}

const textsIn = (data: Buffer): string[] =>
  textsOf({ data, locked: null, otherError: "", regionError: null });

test("equal requests share a plan, one after the other, whatever their timestamps", () => {
  const plans = new PlanCache();
  const scan = (startTsFallback: bigint): Buffer => projecting(text, { startTsFallback });
  const first = finish(start(plans, scan(2n ** 58n)), ["a", "b"]);
  assert.equal(plans.size, 1);
  const [second, third] = [start(plans, scan(7n)), start(plans, scan(0n))];
  assert.equal(plans.size, 0);
  second.push(batchOf(["c"]), false);
  const responses = [first, finish(third, ["e"]), finish(second, ["d"])];
  assert.deepEqual(responses.map(textsIn), [["a", "b"], ["e"], ["c", "d"]]);
  assert.equal(plans.size, 1);
});

test("each request has its own warnings, after those of compiling, and its own budget", () => {
  const plans = new PlanCache();
  const cast = { tp: 10000, sig: signatures.CastStringAsInt, children: [text], fieldType: int };
  const real = { tp: 4, val: zero, fieldType: { tp: 5 } };
  const noNumber = { tp: 5, val: Buffer.from("x"), fieldType: string };
  const folded = { tp: 10000, sig: signatures.InReal, children: [real, noNumber], fieldType: int };
  // These rows take more than half of the work that a small request may do.
  const rows = Array(40).fill("x".repeat(2000));
  for (let round = 0; round < 3; round++) {
    assert.equal(decoded(finish(start(plans, projecting(cast)), rows)).warningCount, 40n);
    assert.equal(decoded(finish(start(plans, projecting(folded)), rows)).warnings.length, 1);
    const strict = start(plans, projecting(cast, { flags: 0n }));
    assert.equal(decoded(finish(strict, ["x"])).error?.code, 1292);
  }
  assert.equal(plans.size, 2);
});

test("a plan does not keep the date or the randomness of an earlier request", () => {
  const plans = new PlanCache();
  const midnight = { tp: 103, val: zero, fieldType: { tp: 11 } };
  for (const expr of [
    { tp: 10000, sig: signatures.CastDurationAsTime, children: [midnight], fieldType: { tp: 12 } },
    { tp: 10000, sig: signatures.UUID, fieldType: string },
  ]) {
    const at = (cache: PlanCache | null, nowMs: number): Buffer =>
      finish(start(cache, projecting(expr), nowMs), ["a"]);
    assert.notDeepEqual(at(plans, 1e12), at(null, 2e12));
    assert.deepEqual(at(plans, 2e12), at(null, 2e12));
  }
});

test("a plan does not refer to its request's buffer, and the cache is bounded", () => {
  const plans = new PlanCache();
  const defaultVal = Buffer.from("020261", "hex");
  const added = { tblScan: { columns: [{ columnId: 9n, tp: 15, collation: -46, defaultVal }] } };
  const request = (): Buffer => DAGRequest.encode({ executors: [added], outputOffsets: [0] });
  const frame = request();
  finish(start(plans, frame), []);
  frame.fill(0);
  assert.deepEqual(textsIn(finish(start(plans, request()), ["x"])), ["a"]);

  const rows = ["x".repeat(60_000)];
  for (let limit = 1n; limit <= 100n; limit++)
    finish(start(plans, scanOf(false, { tp: 5, limit: { limit } })), rows);
  assert.ok(plans.size > 10 && plans.size < 100, `${plans.size} plans are kept`);
});
