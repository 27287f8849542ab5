import assert from "node:assert/strict";
import { test } from "node:test";
import type { Draft } from "../../proto/codec.ts";
import { RequestType } from "../../proto/coprocessor.ts";
import { DAGRequest, type Executor, SelectResponse } from "../../proto/tipb.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { capacityOf } from "./capacity.ts";
import { isDivisible, joinResults, keyBetween, rangesBelow, rangesFrom } from "./pieces.ts";
import { sizesOf } from "./sizes.ts";
import { packTask, unpackTask } from "./thread-messages.ts";

const MiB = 2 ** 20;
const key = (text: string): Buffer => Buffer.from(text, "latin1");
const range = (start: string, end: string | null): KeyRange => ({
  start: key(start),
  end: end === null ? null : key(end),
});
const jobOf = (data: Buffer) => ({
  tp: RequestType.dag,
  data,
  pageRows: 0,
  size: sizesOf(MiB).large,
});

test("only a request that reduces all of its ascending ranges is divisible", () => {
  const check = (executors: Draft<Executor>[], ranges = [range("a", "b"), range("b", null)]) =>
    isDivisible(jobOf(DAGRequest.encode({ executors })), ranges);
  const [scan, filter, hash, topN, limit] = [
    { tblScan: {} },
    { tp: 2 },
    { tp: 3 },
    { tp: 4 },
    { tp: 5 },
  ];
  const stream = (groupBy: object[]) => ({ tp: 6, aggregation: { groupBy } });
  for (const last of [hash, topN, stream([])]) assert.ok(check([scan, filter, last]));
  for (const rest of [[], [filter], [limit], [limit, hash], [hash, limit], [stream([{}])]]) {
    assert.ok(!check([scan, ...rest]));
  }
  assert.ok(!check([{ tblScan: { desc: true } }, hash]));
  assert.ok(!check([scan, hash], [range("a", "c"), range("b", "d")]));
  assert.ok(!check([scan, hash], [range("a", null), range("b", "d")]));
});

test("a key divides ranges without a gap or an overlap", () => {
  const ranges = [range("a", "c"), range("e", null)];
  const divided = (at: string) => [rangesBelow(ranges, key(at)), rangesFrom(ranges, key(at))];
  assert.deepEqual(divided("a"), [[], ranges]);
  assert.deepEqual(divided("b"), [[range("a", "b")], [range("b", "c"), range("e", null)]]);
  for (const at of ["c", "d", "e"]) assert.deepEqual(divided(at), [[ranges[0]], [ranges[1]]]);
  assert.deepEqual(divided("f"), [[range("a", "c"), range("e", "f")], [range("f", null)]]);
});

test("the key between two keys lies strictly inside them", () => {
  assert.deepEqual(keyBetween(key("ta"), key("te")), key("tc\0\0\0\0\0\0\0"));
  assert.deepEqual(keyBetween(key("t"), key("t\x02")), key("t\x01\0\0\0\0\0\0\0"));
  assert.equal(keyBetween(key("ta"), key("ta")), null);
  assert.equal(keyBetween(key("tb"), key("ta")), null);
  assert.equal(keyBetween(key("t"), key("t\0")), null);
});

test("joined results add up their warnings, and end with the first error or the last page", () => {
  const resultOf = (response: Draft<SelectResponse>) => {
    const data = SelectResponse.encode(response);
    return { type: "result", data, stop: null, pairs: 2, pairBytes: 3, processMs: 4 } as const;
  };
  const warned = (rows: string) =>
    resultOf({
      chunks: [{ rowsData: key(rows) }],
      warnings: Array(40).fill({ code: 1 }),
      warningCount: 50n,
    });
  const stop = { lastKey: key("k"), isComplete: false };
  const { data, ...totals } = joinResults([warned("a"), { ...warned("b"), stop }]);
  assert.deepEqual(totals, { type: "result", stop, pairs: 4, pairBytes: 6, processMs: 8 });
  const decoded = SelectResponse.decode(data);
  assert.ok(decoded.ok);
  const { chunks, warningCount, warnings } = decoded.value;
  assert.equal(`${Buffer.concat(chunks.map(({ rowsData }) => rowsData))}`, "ab");
  assert.deepEqual([warnings.length, warningCount], [64, 100n]);
  const failed = resultOf({ error: { code: 1690 } });
  assert.equal(joinResults([warned("a"), failed, resultOf({ error: { code: 1 } })]), failed);
});

test("a task reaches a thread unchanged, except for a very long list of locks", () => {
  const many = [Array.from({ length: 5_000 }, () => "x")];
  for (const lockedKeys of [null, [], [["x"], ["y", "é"]], many]) {
    const task = {
      job: jobOf(key("request")),
      token: 7,
      readTs: 9n,
      ranges: [range("", "a"), range("b", ""), range("c", null)],
      locks: { lockedKeys, resolvedLocks: [1n], committedLocks: [2n] },
      isBackground: true,
      pieceEntries: null,
    };
    const locks = lockedKeys === many ? { ...task.locks, lockedKeys: null } : task.locks;
    assert.deepEqual(unpackTask(structuredClone(packTask(task))), { ...task, locks });
  }
});

test("a huge request takes the places of the large ones that do not fit beside it", () => {
  const placesLeft = (mebibytes: number) => {
    const plan = capacityOf({ memoryBytes: mebibytes * MiB, threads: 8, responseBytesMax: MiB });
    return plan.largeMax - plan.hugePlaces;
  };
  assert.deepEqual([128, 256, 1024, 4096].map(placesLeft), [0, 0, 3, 8]);
});

test("less memory means fewer threads and places, and lower limits for a huge request", () => {
  const planOf = (memoryBytes: number, threads = 8) => {
    const plan = capacityOf({ memoryBytes, threads, responseBytesMax: 256 * MiB });
    return [plan.threads, plan.largeMax, plan.heapMbMax, plan.huge.limits.valueBytesMax / MiB];
  };
  assert.deepEqual(planOf(64 * MiB), [1, 2, 256, 8]);
  assert.deepEqual(planOf(384 * MiB), [3, 5, 256, 32]);
  assert.deepEqual(planOf(4096 * MiB), [8, 8, 512, 64]);
  assert.deepEqual(planOf(Number.POSITIVE_INFINITY, 0), [0, 8, 512, 64]);
});
