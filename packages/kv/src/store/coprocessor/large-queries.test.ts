import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Worker } from "node:worker_threads";
import { createNodeEnv } from "@sampan/env/node";
import { encodeWrite, lastChangeUnknown, versionKey } from "../../core/index.ts";
import type { VisibleRead } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { Draft } from "../../proto/codec.ts";
import { RequestType, type Response } from "../../proto/coprocessor.ts";
import { DAGRequest, type Executor, type Expr, SelectResponse } from "../../proto/tipb.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { EngineView, noLocks } from "../transactional/engine-view.ts";
import { UnsentResponses, unsentShare } from "../unsent-responses.ts";
import { capacityOf } from "./capacity.ts";
import { LargeQueries } from "./large-queries.ts";
import { runInSlices } from "./run.ts";
import { sizesOf } from "./sizes.ts";
import { Slices } from "./slices.ts";
import {
  columns,
  openTableStore,
  rangeOf,
  rowKey,
  rowValue,
  scanOf,
  textsOf,
} from "./testing/table-store.ts";
import { QueryThreads } from "./threads.ts";

const MiB = 2 ** 20;
const rowCount = 110_000;
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const never = new AbortController().signal;

const int = { tp: 8 };
const string = { tp: 253, collate: -46, flen: -1 };
const numbered = (value: number): Buffer => rowKey(value).subarray(11);
const handle = { tp: 201, val: numbered(0), fieldType: int };
const text = { tp: 201, val: numbered(1), fieldType: { tp: 15, collate: -46 } };
const count = (of: Draft<Expr>): Draft<Expr> => ({ tp: 3001, children: [of], fieldType: int });
const spaces = (length: number): Draft<Expr> => {
  const children = [{ tp: 1, val: numbered(length), fieldType: int }];
  return { tp: 10000, sig: 7051, children, fieldType: string };
};

function aggregating(aggregation: Draft<Executor>["aggregation"]): Buffer {
  const executors = [{ tblScan: { columns } }, { tp: 3, aggregation }];
  return DAGRequest.encode({ executors, outputOffsets: [0], collectExecutionSummaries: true });
}

/** Returns the values of a result whose only column holds counts. */
function countsOf({ data, locked, otherError, regionError }: Response): number[] {
  assert.deepEqual([regionError, locked, otherError], [null, null, ""]);
  const decoded = SelectResponse.decode(data);
  assert.ok(decoded.ok);
  const rows = Buffer.concat(decoded.value.chunks.map(({ rowsData }) => rowsData));
  const counts: number[] = [];
  // A flag, and twice the count as a varint.
  for (let at = 0; at < rows.length; at++) {
    assert.equal(rows[at], 8);
    let twice = 0;
    for (let scale = 1; ; scale *= 128) {
      twice += (rows.readUInt8(++at) & 0x7f) * scale;
      if (rows.readUInt8(at) < 0x80) break;
    }
    counts.push(twice / 2);
  }
  return counts;
}

const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, each) => sum + each, 0);

/** The rows have the handles from 0, and seven different texts. */
async function openLargeTable(t: TestContext) {
  const table = await openTableStore(t, { isOnDisk: true, queryThreads: 2 });
  // The store learns from its first write that it keeps transactional data.
  await table.write(2n, [[0, null]]);
  const write = {
    type: "put",
    startTs: 10n,
    overlappedRollback: false,
    gcFence: null,
    source: 0n,
  } as const;
  const records = Array.from({ length: 7 }, (_, at) =>
    encodeWrite({ ...write, lastChange: lastChangeUnknown, shortValue: rowValue(`text ${at}`) }),
  );
  const batch = createWriteBatch();
  for (let at = 0; at < rowCount; at++) {
    batch.put("write", versionKey(rowKey(at), 11n), records[at % 7] as Buffer);
  }
  await table.engine.write(batch, { sync: false });
  return table;
}

test("threads read and evaluate a large table", async (t) => {
  const { engine, prewrite, query } = await openLargeTable(t);
  const counting = aggregating({ aggFunc: [count(handle)] });
  const task = (data: Buffer) => {
    const snapshot = engine.snapshot();
    t.after(() => snapshot.release());
    return {
      job: { tp: RequestType.dag, data, pageRows: 0, size: sizesOf(256 * MiB).large },
      token: engine.shareSnapshot?.(snapshot) ?? 0,
      readTs: 100n,
      ranges: [rangeOf(0, rowCount)],
      locks: noLocks,
      isBackground: false,
      pieceEntries: null,
    };
  };
  const oneThread = (heapMbMax: number, timer = env.clock.timer) => {
    const options = { countMax: 1, heapMbMax, stopped: AbortSignal.abort() };
    return new QueryThreads({ ...env, clock: { ...env.clock, timer } }, options);
  };
  const unhurried = { signal: never, deadlineMs: env.clock.monotonic() + 3_600_000 };

  await t.test("an aggregation is divided among them, and counts each row once", async (t) => {
    const reads = t.mock.method(engine as Required<typeof engine>, "readVisible");
    const ranges = [rangeOf(5, 20_000), rangeOf(20_000, 20_000), rangeOf(20_010, 1_000_000)];
    const response = await query({ data: counting, ranges, pagingSize: 128n });
    const counts = countsOf(response);
    assert.equal(sumOf(counts), rowCount - 15);
    assert.equal(response.range, null);
    assert.equal(response.execDetailsV2?.scanDetailV2?.processedVersions, BigInt(rowCount - 15));
    // A piece that is short and not the last has ended where another thread began.
    assert.ok(
      counts.slice(0, -1).some((each) => each < 32_000),
      `${counts}`,
    );
    const decoded = SelectResponse.decode(response.data);
    const produced = decoded.ok
      ? decoded.value.executionSummaries.map((each) => each.numProducedRows)
      : [];
    assert.deepEqual(produced, [BigInt(rowCount - 15), BigInt(counts.length)]);
    const onMainThread = await Promise.all(reads.mock.calls.map(({ result }) => result));
    assert.ok(sumOf(onMainThread.map((page) => page?.entries ?? 0)) < 4000);
  });

  await t.test("a scan returns the rows of all its pages, in either direction", async () => {
    const texts = Array.from({ length: 6000 }, (_, at) => `text ${at % 7}`);
    for (const desc of [false, true]) {
      const response = await query({ data: scanOf(desc), ranges: [rangeOf(0, 6000)] });
      assert.deepEqual(textsOf(response), desc ? texts.toReversed() : texts);
    }
  });

  await t.test("an aggregation with many groups is not divided further", async (t) => {
    const groups = countsOf(
      await query({ data: aggregating({ aggFunc: [count(text)], groupBy: [text] }) }),
    );
    assert.ok(groups.length > 7 && groups.length % 7 === 0);
    assert.equal(sumOf(groups), rowCount);
    const byHandle = aggregating({ aggFunc: [count(text)], groupBy: [handle] });
    const limited = { ranges: [rangeOf(0, 70_000)] };
    const sent = t.mock.method(QueryThreads.prototype, "run");
    assert.equal(sumOf(countsOf(await query({ ...limited, data: byHandle }))), 70_000);
    assert.equal(sent.mock.callCount(), 2);
  });

  await t.test(
    "a stalled read of a thread counts as the engine's until its task ends",
    async (t) => {
      const { postMessage } = Worker.prototype;
      const seen: unknown[] = [];
      t.mock.method(
        Worker.prototype,
        "postMessage",
        function (this: Worker, request: { id: number }) {
          postMessage.call(this, request);
          queueMicrotask(() => {
            this.emit("message", { id: request.id, isStalled: true });
            seen.push(engine.oldestRead?.());
          });
        },
      );
      await query({ data: counting, ranges: [rangeOf(0, 20_000)] });
      assert.ok(seen[0]);
      assert.equal(engine.oldestRead?.(), null);
    },
  );

  await t.test("one that is stuck fails only the request that it was evaluating", async () => {
    const threads = oneThread(256, (ms, fire) => env.clock.timer(ms <= 5000 ? 5 : ms, fire));
    const hex = { tp: 10000, sig: 7021, children: [spaces(4 * MiB)], fieldType: string };
    const runs = await Promise.all([
      threads.run(task(counting), unhurried),
      threads.run(task(aggregating({ aggFunc: [count(hex)] })), { signal: never, deadlineMs: 0 }),
    ]);
    const message = "the coprocessor's thread has ended: a request ran past its deadline";
    assert.deepEqual(
      runs.map(({ ending }) => ending),
      [
        { type: "busy", why: "evicted" },
        { type: "failure", message },
      ],
    );
  });

  await t.test(
    "one that runs out of memory fails its request, and a new one replaces it",
    async () => {
      const threads = oneThread(20);
      const byHandle = aggregating({ aggFunc: Array(8).fill(count(text)), groupBy: [handle] });
      const { ending } = await threads.run(task(byHandle), unhurried);
      assert.match(ending.type === "failure" ? ending.message : ending.type, /memory/);
      const cancelled = new AbortController();
      const [next, dropped] = [unhurried, { ...unhurried, signal: cancelled.signal }].map(
        (limits) => threads.run(task(counting), limits),
      );
      const stale = assert.rejects(threads.run({ ...task(counting), token: 1 }, unhurried), {
        code: "closed",
      });
      cancelled.abort();
      assert.deepEqual((await dropped)?.ending, { type: "busy", why: "cancelled" });
      assert.equal((await next)?.ending.type, "result");
      await stale;
    },
  );

  await t.test("requests that use up every slice take turns", async (t) => {
    const view = new EngineView(engine, env.clock, engine.snapshot());
    t.after(() => view.release());
    const slices = new Slices(env.clock);
    const source = {
      view,
      clock: env.clock,
      readTs: 100n,
      ranges: [rangeOf(0, 1500)],
      locks: noLocks,
    };
    const options = {
      slices,
      isBackground: false,
      interruption: () => null,
      endsPiece: () => false,
    };
    const turns: string[] = [];
    const run = (name: string) => {
      const push = (_batch: Buffer, isLast: boolean) => {
        turns.push(name);
        slices.spend(1000);
        return isLast ? ({ type: "failure", message: name } as const) : null;
      };
      return runInSlices(
        { isDescending: false, readsCommitTs: false, outcome: null, push },
        source,
        options,
      );
    };
    // The pages come without a promise and have a fixed size, so only the slices decide the order.
    t.mock.method(view, "readVisible", ({ ranges }: VisibleRead) => {
      const next = Buffer.from((ranges[0] as KeyRange).start).readUInt32BE(15) + 1;
      const passed = next < 4 ? rowKey(next) : null;
      return {
        bytes: Buffer.alloc(0),
        entries: 0,
        records: 0,
        rangesDone: passed === null ? 1 : 0,
        passed,
      };
    });
    slices.spend(1000);
    await Promise.all([run("a"), run("b")]);
    assert.equal(turns.join(""), "abababab");
  });

  await t.test("a lock in any piece blocks the request", async () => {
    await prewrite(30n, [[rowCount + 5, "locked"]]);
    assert.deepEqual((await query({ data: counting })).locked?.key, rowKey(rowCount + 5));
    const context = { committedLocks: [30n] };
    assert.equal(sumOf(countsOf(await query({ data: counting, context }))), rowCount + 1);
  });

  await t.test("closing the engine fails the requests that they were given", async () => {
    const running = oneThread(256).run(task(counting), unhurried);
    await Promise.all([
      assert.rejects(running, { name: "IoError", code: "closed" }),
      engine.close(),
    ]);
  });
});

test("a hung read delays no deadline, cancellation or other request, and keeps its place", async (t) => {
  const { engine } = await openTableStore(t);
  const resources = { responseBytesMax: MiB, threads: 0, memoryBytes: 64 * MiB };
  const unsent = new UnsentResponses(env.clock, resources.memoryBytes * unsentShare);
  const queries = new LargeQueries(env, new Slices(env.clock), {
    ...resources,
    unsent,
    stopped: never,
  });
  const view = new EngineView(engine, env.clock, engine.snapshot());
  const hung = new EngineView(engine, env.clock, view.snapshot);
  const reads = t.mock.method(hung, "readVisible", () => new Promise<never>(() => undefined));
  const run = async (from: EngineView, ms: number, signal = never) => {
    const source = {
      view: from,
      clock: env.clock,
      readTs: 1n,
      ranges: [rangeOf(0, 9)],
      locks: noLocks,
    };
    const job = { tp: RequestType.dag, data: scanOf(false), pageRows: 0, size: sizesOf(MiB).small };
    const { ending } = await queries.run({
      job,
      source,
      signal,
      deadlineMs: env.clock.monotonic() + ms,
    });
    return ending.type === "busy" ? ending.why : ending.type;
  };
  assert.equal(capacityOf(resources).largeMax, 2);
  for (const place of [1, 2]) {
    assert.equal(await run(view, 600_000), "result");
    const client = new AbortController();
    const hanging = run(hung, 600_000, client.signal);
    while (reads.mock.callCount() < place) await env.clock.sleep(0);
    client.abort();
    assert.equal(await hanging, "cancelled");
  }
  assert.equal(await run(view, 20), "late");
  view.release();
});
