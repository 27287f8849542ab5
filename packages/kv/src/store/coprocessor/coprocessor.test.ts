import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import type { Draft } from "../../proto/codec.ts";
import { Request, RequestType, Response } from "../../proto/coprocessor.ts";
import { IsolationLevel, WriteConflictReason } from "../../proto/kvrpcpb.ts";
import { depthMax } from "../../proto/message.ts";
import * as tipb from "../../proto/tipb.ts";
import { crc64 } from "../raw/crc64.ts";
import { call, copied } from "../testing/store-world.ts";
import {
  type Change,
  columns,
  openTableStore,
  rangeOf,
  rowKey,
  rowValue,
  scanOf,
  textsOf,
} from "./testing/table-store.ts";

const rows = (count: number): Change[] =>
  Array.from({ length: count }, (_, at) => [at, `row ${at}`]);
const limitOf = (limit: number) => ({ tp: 5, limit: { limit: BigInt(limit) } });

const setups = [
  ["in memory", { isSlow: true }],
  ["on RocksDB with threads", { isSlow: true, isOnDisk: true, queryThreads: 2 }],
] as const;

for (const [where, options] of setups) {
  // The store lists a few locks, and scans for many.
  for (const lockCount of [0, 520]) {
    test(`scans and pages ${where} see through committed locks, among ${lockCount} others`, async (t) => {
      const { prewrite, query, write } = await openTableStore(t, options);
      const random = createSimulatedRandom(lockCount, "changes");
      const changes = (name: string, count: number): Change[] => {
        const handles = new Set(Array.from({ length: count }, () => random.int(320)));
        const texts = [null, name, name.padEnd(300, "long")];
        return [...handles].map((handle) => [
          handle,
          texts[random.int(3)]?.concat(`${handle}`) ?? null,
        ]);
      };
      const [first, second, locked] = [rows(300), changes("second", 40), changes("locked", 20)];
      await write(10n, first);
      await write(20n, second);
      const seen = new Map([...first, ...second, ...locked]);
      await prewrite(30n, locked);
      if (lockCount > 0)
        await prewrite(
          40n,
          rows(lockCount).map(([at]) => [1000 + at, "other"]),
        );
      const unlocked = changes("future", 40).filter(([a]) => locked.every(([b]) => a !== b));
      await write(200n, unlocked);

      const bounds = [
        [0, 7],
        [7, 8],
        [9, 9],
        [20, 290],
        [295, 400],
      ] as const;
      const expected = bounds
        .flatMap(([from, to]) => Array.from({ length: to - from }, (_, at) => seen.get(from + at)))
        .filter((text) => text != null);
      for (const desc of [false, true]) {
        for (const pagingSize of [0n, 100n]) {
          const texts: string[] = [];
          let ranges: { start: Uint8Array; end: Uint8Array }[] = bounds.map(([a, b]) =>
            rangeOf(a, b),
          );
          for (;;) {
            const context = { committedLocks: [30n] };
            const response = await query({ context, data: scanOf(desc), ranges, pagingSize });
            texts.push(...textsOf(response));
            const { range } = response;
            if (range === null) break;
            assert.equal(texts.length % Number(pagingSize), 0);
            ranges = ranges.map(({ start, end }) => ({
              start: !desc && Buffer.compare(start, range.end) < 0 ? range.end : start,
              end: desc && Buffer.compare(end, range.start) > 0 ? range.start : end,
            }));
          }
          assert.deepEqual(texts, desc ? expected.toReversed() : expected);
        }
      }
    });
  }

  test(`a lock blocks a query ${where} only if the scan reaches it`, async (t) => {
    const { prewrite, query, write } = await openTableStore(t, options);
    await write(10n, rows(300));
    await prewrite(30n, [[290, "locked"]]);
    for (const desc of [false, true]) {
      const { locked } = await query({ data: scanOf(desc) });
      assert.deepEqual([locked?.key, locked?.lockVersion], [rowKey(290), 30n]);
    }
    assert.equal(textsOf(await query({ data: scanOf(false, limitOf(290)) })).length, 290);
    assert.equal(textsOf(await query({ data: scanOf(true, limitOf(9)) })).length, 9);
    assert.ok((await query({ data: scanOf(true, limitOf(10)) })).locked);
    const ranges = [rangeOf(290, 291)];
    const passing = [
      { startTs: 29n },
      { context: { resolvedLocks: [30n] } },
      { context: { isolationLevel: IsolationLevel.rc } },
    ];
    for (const request of passing) {
      assert.deepEqual(textsOf(await query({ ...request, ranges })), ["row 290"]);
    }
  });

  test(`a scan ${where} reads commit timestamps, and stops at a committed lock`, async (t) => {
    const { prewrite, query, write } = await openTableStore(t, options);
    await write(10n, rows(300));
    await write(20n, [
      [7, "long".repeat(100)],
      [299, "short"],
    ]);
    await write(200n, [[8, "later"]]);
    const unsigned = { tp: 8, flag: 32 };
    const number = (value: bigint) => {
      const val = Buffer.alloc(8);
      val.writeBigUInt64BE(value);
      return val;
    };
    const commitTs = { tp: 201, val: number(2n ** 63n + 2n), fieldType: unsigned };
    const committedAt = (ts: bigint, desc: boolean) => {
      const children = [commitTs, { tp: 2, val: number(ts), fieldType: unsigned }];
      const equals = { tp: 10_000, sig: 140, children, fieldType: { tp: 8 } };
      return tipb.DAGRequest.encode({
        executors: [
          { tblScan: { columns: [...columns, { columnId: -5n, ...unsigned }], desc } },
          { tp: 2, selection: { conditions: [equals] } },
        ],
        outputOffsets: [1],
      });
    };
    const textsAt = async (ts: bigint, desc = false) =>
      textsOf(await query({ data: committedAt(ts, desc) }));
    assert.deepEqual(await textsAt(21n), ["long".repeat(100), "short"]);
    assert.deepEqual(await textsAt(21n, true), ["short", "long".repeat(100)]);
    assert.equal((await textsAt(11n)).length, 298);

    await prewrite(30n, [[290, "locked"]]);
    const context = { committedLocks: [30n] };
    const { locked } = await query({ context, data: committedAt(21n, false) });
    assert.equal(locked?.lockVersion, 30n);
  });

  test(`many large queries ${where} run side by side, within the limit of a response`, async (t) => {
    const responseLimits = { bytesMax: 2500 };
    const { query, write } = await openTableStore(t, { ...options, responseLimits });
    await write(10n, rows(300));
    const counts = Array.from({ length: 12 }, (_, index) => 220 + index);
    const responses = await Promise.all(
      counts.map((count) => query({ ranges: [rangeOf(0, count)] })),
    );
    assert.deepEqual(
      responses.map((response) => textsOf(response).length),
      counts,
    );
    assert.match((await query({})).otherError, /response from one region has more than 2500 bytes/);
  });
}

test("a long scan continues on the engine's threads", async (t) => {
  const { query, write } = await openTableStore(t, { isOnDisk: true });
  const table = rows(2500);
  await write(10n, table);
  assert.deepEqual(
    textsOf(await query({})),
    table.map(([, text]) => text),
  );
});

test("a large query ends at its deadline, or when its client has gone", async (t) => {
  const { context, query, store, write } = await openTableStore(t, { isSlow: true });
  await write(10n, rows(300));
  const tasks = [{ ...context(), taskId: 7n, ranges: [rangeOf(0, 300)] }];
  const late = await query({ context: { maxExecutionDurationMs: 100n }, tasks });
  assert.deepEqual(late.batchResponses, []);
  assert.equal(late.regionError?.serverIsBusy?.reason, "deadline is exceeded");
  const request = { context: context(), tp: RequestType.dag, data: scanOf(false), startTs: 100n };
  const decoded = copied(Request, { ...request, ranges: [rangeOf(0, 300)] });
  const gone = await store.tikv.Coprocessor?.(decoded, { signal: AbortSignal.abort() });
  assert.match(gone?.regionError?.message ?? "", /cancelled/);
});

test("a small query over cached rows is answered without a promise", async (t) => {
  const { context, query, store, write } = await openTableStore(t, { isStill: true });
  await write(10n, rows(100));
  const expected = textsOf(await query({}));
  const request = { context: context(), tp: RequestType.dag, data: scanOf(false), startTs: 100n };
  const decoded = copied(Request, { ...request, ranges: [rangeOf(0, 100)] });
  const response = store.tikv.Coprocessor?.(decoded, { signal: new AbortController().signal });
  assert.ok(response !== undefined && !(response instanceof Promise));
  assert.deepEqual(textsOf(copied<Response>(Response, response)), expected);
});

test("each batched task is checked against its own region", async (t) => {
  const { context, query, store, write } = await openTableStore(t);
  await write(10n, rows(4));
  const before = context();
  await call(store, "SplitRegion", { context: before, splitKeys: [rowKey(2)] });
  assert.ok((await query({ context: before })).regionError?.epochNotMatch);
  assert.ok((await query({})).regionError?.keyNotInRegion);
  const tasks = [
    { ...context(1), taskId: 7n, ranges: [rangeOf(2, 9)] },
    { ...before, taskId: 8n, ranges: [rangeOf(2, 9)] },
    { ...context(1), taskId: 9n, ranges: [rangeOf(1, 9)] },
  ];
  const response = await query({ ranges: [rangeOf(0, 2)], tasks, pagingSize: 1n });
  const [right, stale, outside] = response.batchResponses;
  assert.ok(right && stale?.regionError?.epochNotMatch && outside?.regionError?.keyNotInRegion);
  assert.deepEqual(
    [textsOf(response), right.taskId, textsOf(right)],
    [["row 0"], 7n, ["row 2", "row 3"]],
  );
});

test("a query moves later commits past its timestamp, and fails below the GC safe point", async (t) => {
  const { context, query, store } = await openTableStore(t);
  await query({ startTs: 500n });
  const key = rowKey(1);
  const prewrite = {
    mutations: [{ key, value: rowValue("a") }],
    primaryLock: key,
    startVersion: 10n,
  };
  const { minCommitTs } = await call(store, "KvPrewrite", {
    ...prewrite,
    context: context(),
    useAsyncCommit: true,
  });
  assert.equal(minCommitTs, 501n);
  await call(store, "KvGC", { context: context(), safePoint: 5n });
  assert.match((await query({ startTs: 4n })).otherError, /4 is before 5/);
  assert.deepEqual(textsOf(await query({ startTs: 5n })), []);
});

test("with RCCheckTS, every kind of read reports a newer or pending change as a conflict", async (t) => {
  const table = await openTableStore(t);
  await table.write(10n, rows(4));
  await table.write(200n, [[1, null]]);
  await table.prewrite(300n, [[2, "locked"]]);
  const context = { ...table.context(), isolationLevel: IsolationLevel.rcCheckTs };
  for (const handle of [0, 1, 2, 3]) {
    const isChanged = handle === 1 || handle === 2;
    const { start: key, end: endKey } = rangeOf(handle, handle + 1);
    const read = { context, version: 100n };
    for (const { error } of [
      await call(table.store, "KvGet", { ...read, key }),
      await call(table.store, "KvBatchGet", { ...read, keys: [key] }),
      await call(table.store, "KvScan", { ...read, startKey: key, endKey, limit: 9 }),
    ]) {
      assert.equal(error?.conflict?.reason, isChanged ? WriteConflictReason.rcCheckTs : undefined);
    }
    const { otherError } = await table.query({ context, ranges: [rangeOf(handle, handle + 1)] });
    assert.match(otherError, isChanged ? /write conflict/ : /^$/);
  }
});

test("with RCCheckTS, a query ignores changes beyond its limit or its page", async (t) => {
  const { query, write } = await openTableStore(t);
  await write(10n, rows(5));
  await write(200n, [[2, null]]);
  const context = { isolationLevel: IsolationLevel.rcCheckTs };
  const ranges = [rangeOf(0, 1), rangeOf(1, 4), rangeOf(4, 9)];
  for (const desc of [false, true]) {
    for (const count of [2, 3]) {
      for (const request of [
        { data: scanOf(desc, limitOf(count)) },
        { data: scanOf(desc), pagingSize: BigInt(count) },
      ]) {
        const { otherError } = await query({ ...request, context, ranges });
        assert.match(otherError, count === 3 ? /write conflict/ : /^$/);
      }
    }
  }
});

test("a checksum covers keys and values, with a rewritten prefix", async (t) => {
  const { query, write } = await openTableStore(t);
  await write(10n, rows(2));
  const rule = { newPrefix: rowKey(0).subarray(0, 9), oldPrefix: Buffer.from("old") };
  const { data } = await query({
    tp: RequestType.checksum,
    data: tipb.ChecksumRequest.encode({ rule }),
  });
  const sumOf = (at: number) =>
    crc64([rule.oldPrefix, rowKey(at).subarray(9), rowValue(`row ${at}`)]);
  const value = { checksum: sumOf(0) ^ sumOf(1), totalKvs: 2n, totalBytes: 54n };
  assert.deepEqual(tipb.ChecksumResponse.decode(data), { ok: true, value });
});

test("a request that is too deep, unknown or without a timestamp gets an error", async (t) => {
  const { query } = await openTableStore(t);
  let expr: Draft<tipb.Expr> = {};
  for (let depth = 0; depth <= depthMax; depth++) expr = { children: [expr] };
  const data = scanOf(false, { tp: 2, selection: { conditions: [expr] } });
  assert.match((await query({ data })).otherError, /tipb.Expr is nested more than 1000 deep/);
  assert.match((await query({ tp: 99n })).otherError, /requests of type 99/);
  assert.match((await query({ startTs: 0n })).otherError, /no start_ts/);
});

test("a field of a plan that is refused or unknown is an error that names it", async (t) => {
  const { query, write } = await openTableStore(t);
  await write(10n, rows(2));
  const field = (number: number, ...parts: readonly Uint8Array[]): Buffer => {
    const [tag, body] = [number * 8 + 2, Buffer.concat(parts)];
    const tagBytes = tag < 128 ? [tag] : [(tag & 127) | 128, tag >> 7];
    return Buffer.concat([Buffer.of(...tagBytes, body.length), body]);
  };
  const set = Buffer.of(8, 1);
  const scan = tipb.TableScan.encode({ columns });
  const plan = (...executor: readonly Uint8Array[]) =>
    Buffer.concat([field(2, ...executor), tipb.DAGRequest.encode({ outputOffsets: [1] })]);
  const { analyze, checksum, dag } = RequestType;
  const cases = [
    [dag, plan(field(2, scan), field(24, set)), "field index_lookup of tipb.Executor"],
    [
      dag,
      plan(field(2, scan, field(10, set))),
      "field pushed_down_filter_conditions of tipb.TableScan",
    ],
    [dag, plan(field(2, scan, field(2, field(99, set)))), "unknown field 99 of tipb.ColumnInfo"],
    [dag, field(2, field(4, field(1, field(3, field(99, set))))), "unknown field 99 of tipb.Expr"],
    [dag, field(99, set), "unknown field 99 of tipb.DAGRequest"],
    [analyze, field(6, field(99, set)), "unknown field 99 of tipb.AnalyzeColumnsReq"],
    [checksum, field(99, set), "unknown field 99 of tipb.ChecksumRequest"],
  ] as const;
  for (const [tp, data, name] of cases) {
    assert.equal((await query({ tp, data })).otherError, `Sampan does not support the ${name}`);
  }
  const withHarmless = plan(field(2, scan, field(11, set)), field(10, Buffer.from("TableScan_1")));
  assert.deepEqual(textsOf(await query({ data: withHarmless })), ["row 0", "row 1"]);
});

test("a damaged request always gets a response", async (t) => {
  const seed = Number(process.env["SAMPAN_FUZZ_SEED"] ?? 1);
  const random = createSimulatedRandom(seed, "damage");
  const { query, write } = await openTableStore(t);
  await write(10n, rows(3));
  const handle = { tp: 201, val: Buffer.from("8000000000000000", "hex"), fieldType: { tp: 8 } };
  const equal = { tp: 10000, sig: 140, children: [handle, handle], fieldType: { tp: 8 } };
  const sizes = {
    bucketSize: 2n,
    sketchSize: 9n,
    sampleSize: 2n,
    cmsketchDepth: 2,
    cmsketchWidth: 8,
  };
  const colReq = {
    ...sizes,
    columnsInfo: columns,
    columnGroups: [{ columnOffsets: [0n, 1n] }],
    sampleRate: 1,
  };
  const requests = [
    [RequestType.dag, scanOf(true, { tp: 2, selection: { conditions: [equal] } }, limitOf(2))],
    [RequestType.analyze, tipb.AnalyzeReq.encode({ tp: 5, colReq })],
    [
      RequestType.analyze,
      tipb.AnalyzeReq.encode({ tp: 1, colReq, idxReq: { ...sizes, numColumns: 1 } }),
    ],
    [RequestType.checksum, tipb.ChecksumRequest.encode({ rule: { oldPrefix: rowKey(1) } })],
  ] as const;
  for (const [tp, valid] of requests) {
    assert.equal((await query({ tp, data: valid })).otherError, "");
    for (let round = 0; round < 150; round++) {
      const data = Buffer.from(
        valid.subarray(0, valid.length - (round % 9 === 0 ? random.int(9) : 0)),
      );
      for (let count = random.int(3); count >= 0; count--)
        data[random.int(data.length)] = random.int(256);
      const response = await query({ tp, data });
      assert.ok(response.otherError !== "" || response.execDetailsV2 !== null, `seed ${seed}`);
    }
  }
});
