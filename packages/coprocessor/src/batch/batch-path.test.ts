import assert from "node:assert/strict";
import test from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { type Limits, noLimits, OverBudget } from "../budget.ts";
import { Pairs } from "../codec/pairs.ts";
import { type Host, SqlError } from "../context.ts";
import { createExecution, startExecution } from "../executors/execution.ts";
import { Plan } from "../executors/plan.ts";
import type { Execution } from "../request.ts";
import { callExpr, columnExpr, stringExpr, testContext, types } from "../testing/expressions.ts";
import { RandomTable } from "../testing/random-queries.ts";
import {
  columnInfo,
  dagRequest,
  executor,
  hex,
  type Pair,
  pairsOf,
  tableScan,
} from "../testing/requests.ts";

/** Pushes the pairs of a range, and returns the index at which the execution has stopped. */
type PushRange = (execution: Execution, range: readonly Pair[]) => number;

const byRow: PushRange = (execution, range) => {
  const stop = range.findIndex((pair) => !execution.push(...pair));
  return stop < 0 ? range.length : stop;
};

const byBatch: PushRange = (execution, range) => {
  const pairs = new Pairs();
  pairs.reset(Buffer.concat(range.flat()));
  let at = 0;
  for (const [key, value] of range) {
    pairs.add(at, at + key.length, at + key.length + value.length);
    at += key.length + value.length;
  }
  return execution.pushPairs(pairs);
};

/** Returns all that a client can learn from an execution, and the work that its budget has counted. */
function observe(plan: Plan, execution: Execution, ranges: readonly Pair[][], push: PushRange) {
  try {
    const stops: number[] = [];
    for (const range of ranges) {
      stops.push(push(execution, range));
      if (stops.at(-1) !== range.length) break;
      execution.endRange();
    }
    const { work } = plan.context.budget;
    const { chunks, ...result } = execution.finish();
    const { isComplete } = execution;
    return {
      stops,
      work,
      isComplete,
      ...result,
      chunks: chunks.map((chunk) => chunk.toString("hex")),
    };
  } catch (error) {
    if (!(error instanceof SqlError || error instanceof OverBudget)) throw error;
    return { error: error.message };
  }
}

const tightLimits: readonly Partial<Limits>[] = [
  { rowWorkMax: 60 },
  { rowWorkMax: 300, workMax: 900 },
  { valueBytesMax: 100, heldBytesMax: 150 },
  { outputRowBytesMax: 200, responseBytesMax: 2000 },
];

test("batches, and a plan that has run before, give exactly what a new plan gives row by row", () => {
  const only = process.env["SAMPAN_FUZZ_SEED"];
  const rounds = Number(process.env["SAMPAN_FUZZ_ROUNDS"] ?? 400);
  const seeds =
    only === undefined ? Array.from({ length: rounds }, (_, seed) => seed) : [Number(only)];
  const seen = { batched: 0, failed: 0, warned: 0, stopped: 0, reused: 0 };
  let table: RandomTable | undefined;
  for (const seed of seeds) {
    const random = createSimulatedRandom(seed, "batches");
    // Building a table costs more than querying it, so consecutive seeds share one.
    if (table === undefined || seed % 8 === 0)
      table = new RandomTable(createSimulatedRandom(seed >> 3, "table"));
    const { pairs } = table;
    const request = table.request(random);
    const limits = { ...noLimits, ...tightLimits[random.int(4 * tightLimits.length)] };
    const host: Host = { ...testContext().host, limits };
    const page =
      random.int(3) === 0 ? { rows: 1 + random.int(90), bytes: 200 + random.int(3000) } : null;
    let plan: Plan;
    try {
      plan = new Plan(request, host);
    } catch (error) {
      assert.ok(error instanceof OverBudget, `SAMPAN_FUZZ_SEED=${seed}: ${error}`);
      continue;
    }
    for (const rows of [pairs, pairs.toReversed()]) {
      const cut = random.int(rows.length);
      const ranges = [rows.slice(0, cut), rows.slice(cut)];
      const reference = new Plan(request, host);
      const expected = observe(reference, startExecution(reference, host, page), ranges, byRow);
      const execution = startExecution(plan, host, page);
      assert.deepEqual(
        observe(plan, execution, ranges, byBatch),
        expected,
        `SAMPAN_FUZZ_SEED=${seed}`,
      );
      if (execution.batchedRows > rows.length / 2) seen.batched += 1;
      if ("error" in expected) {
        seen.failed += 1;
        break;
      }
      if (expected.warningCount > 0) seen.warned += 1;
      if (expected.stops.at(-1) !== ranges[1]?.length) seen.stopped += 1;
      if (rows !== pairs) seen.reused += 1;
    }
  }
  if (only !== undefined) return;
  assert.ok(seen.batched > rounds / 3, `${seen.batched} executions were mostly batched`);
  assert.ok(Math.min(...Object.values(seen)) > rounds / 100, JSON.stringify(seen));
});

test("a batch compares every string as its collation does", () => {
  const texts = ["", " ", "a", "a ", "a  ", "a\t", "a\0", "a b", "A", "ab", "b", "\xff", "\xff "];
  const [[key]] = pairsOf([], [[]]) as [Pair];
  const rows = [...texts, ...texts].map((text): Pair => {
    const header = Buffer.from([128, 0, 1, 0, 0, 0, 1, text.length, 0]);
    return [key, Buffer.concat([header, Buffer.from(text, "latin1")])];
  });
  const { host } = testContext();
  for (const type of [types.string, types.binary]) {
    const result = { ...types.int, collate: type.collate };
    for (const signature of ["LTString", "EQString", "GTString", "InString"]) {
      for (const text of texts) {
        const literal = { ...stringExpr("", type), val: Buffer.from(text, "latin1") };
        const conditions = [callExpr(signature, result, columnExpr(0, type), literal)];
        const filter = executor("selection", { selection: { conditions } });
        const plan = new Plan(dagRequest([tableScan([columnInfo(1, type)]), filter], 1), host);
        const expected = observe(plan, startExecution(plan, host), [rows], byRow);
        const execution = startExecution(plan, host);
        assert.deepEqual(observe(plan, execution, [rows], byBatch), expected);
        assert.equal(execution.batchedRows, rows.length);
      }
    }
  }
});

test("a top N drops rows in a batch only if their first key rules them out", () => {
  const columns = [types.int, types.int];
  const scan = tableScan(columns.map((type, at) => columnInfo(at + 1, type)));
  const values = Array.from({ length: 250 }, (_, at) => [at % 9 === 0 ? null : at % 7, -at]);
  const rows = pairsOf(columns, values);
  const { host } = testContext();
  for (const desc of [false, true]) {
    for (const second of [[], [{ expr: columnExpr(1, types.int), desc: false }]]) {
      const orderBy = [{ expr: columnExpr(0, types.int), desc }, ...second];
      const top = executor("topN", { topN: { orderBy, limit: 5n, partitionBy: [] } });
      const plan = new Plan(dagRequest([scan, top], 2), host);
      const expected = observe(plan, startExecution(plan, host), [rows], byRow);
      const execution = startExecution(plan, host);
      assert.deepEqual(observe(plan, execution, [rows], byBatch), expected);
      assert.ok(execution.batchedRows > 100);
    }
  }
});

test("a plan whose rows all need the row path stops decoding batches, and later tries again", () => {
  const { request, pairs } = plainScan();
  const execution = createExecution(request, testContext().host);
  byBatch(execution, pairs.old);
  byBatch(execution, pairs.current);
  assert.equal(execution.batchedRows, 0);
  for (let batch = 0; batch < 20; batch += 1) byBatch(execution, pairs.current);
  assert.ok(execution.batchedRows >= pairs.current.length);
});

/** A scan of one string, which batches read only from rows in the new format. */
function plainScan() {
  const old = pairsOf([types.string], Array(20).fill(["a"]));
  const current = old.map(([key]): Pair => [key, hex("8000 0100 0000 01 0100 61")]);
  return {
    request: dagRequest([tableScan([columnInfo(1, types.string)])], 1),
    pairs: { old, current },
  };
}
