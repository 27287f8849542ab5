// Damages the requests and rows that were recorded from TiDB. The store catches every exception of an
// evaluation, so these tests also look for those that the JavaScript runtime raised.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import type { Message } from "../proto/codec.ts";
import { Request, RequestType } from "../proto/coprocessor.ts";
import { Op } from "../proto/kvrpcpb.ts";
import { AnalyzeReq, ChecksumRequest, DAGRequest } from "../proto/tipb.ts";
import { openTableStore } from "./coprocessor/testing/table-store.ts";
import { damage, damageBytes, fuzz, pick } from "./testing/fuzz.ts";
import { call } from "./testing/store-world.ts";

const recording: {
  readonly pairs: readonly (readonly [key: string, value: string])[];
  readonly calls: readonly { readonly request: string }[];
} = JSON.parse(
  gunzipSync(
    readFileSync(new URL("../../src/store/testdata/tidb-requests.json.gz", import.meta.url)),
  ).toString(),
);
const bytesOf = (text: string): Buffer => Buffer.from(text, "base64");
const pairs = recording.pairs.map(([key, value]) => ({ key: bytesOf(key), value: bytesOf(value) }));
const recorded = recording.calls.map(({ request }) => {
  const decoded = Request.decode(bytesOf(request));
  assert.ok(decoded.ok);
  return decoded.value;
});

/** The recording has only queries, so the other kinds are built for its tables. */
const others = recorded.flatMap((request): Request[] => {
  const dag = DAGRequest.decode(request.data);
  const columnsInfo = dag.ok ? dag.value.executors[0]?.tblScan?.columns : undefined;
  const sizes = {
    bucketSize: 4n,
    sketchSize: 9n,
    sampleSize: 4n,
    cmsketchDepth: 2,
    cmsketchWidth: 8,
  };
  const colReq = { ...sizes, columnsInfo, columnGroups: [{ columnOffsets: [0n] }], sampleRate: 1 };
  const analyses = columnsInfo
    ? [1, 5].map((tp) => ({ tp, colReq }))
    : [{ tp: 0, idxReq: { ...sizes, numColumns: 1, topNSize: 2 } }];
  return [
    ...analyses.map((each) => ({
      ...request,
      tp: RequestType.analyze,
      data: AnalyzeReq.encode(each),
    })),
    { ...request, tp: RequestType.checksum, data: ChecksumRequest.encode({ rule: {} }) },
  ];
});

const types = new Map<bigint, Message<unknown>>([
  [RequestType.dag, DAGRequest],
  [RequestType.analyze, AnalyzeReq],
  [RequestType.checksum, ChecksumRequest],
]);

const runtimeError = RegExp(
  [
    "Cannot (read|convert|mix|destructure)",
    "is not (a function|iterable|defined)",
    "Invalid (\\w+ )*(length|value)",
    "is out of range\\. It|outside (the|buffer) bounds",
    "call stack|BigInt|allocation failed|Division by zero|argument must be",
  ].join("|"),
);

async function openRecordedStore(t: Parameters<typeof openTableStore>[0]) {
  const { store, context: contextOf } = await openTableStore(t);
  const context = contextOf();
  let now = 10n;
  return {
    async write(rows: typeof pairs): Promise<void> {
      const keys = rows.map(({ key }) => key);
      const mutations = rows.map((row) => ({ op: Op.put, ...row }));
      const transaction = { context, startVersion: now };
      now += 2n;
      await call(store, "KvPrewrite", { ...transaction, mutations, primaryLock: keys[0] });
      const { error } = await call(store, "KvCommit", {
        ...transaction,
        keys,
        commitVersion: now - 1n,
      });
      assert.equal(error, null);
    },
    async query(request: Request): Promise<void> {
      const response = await call(store, "Coprocessor", { ...request, context, startTs: now });
      assert.doesNotMatch(response.otherError, runtimeError);
      assert.ok(response.otherError || response.regionError || response.execDetailsV2);
    },
  };
}

test("a damaged request of TiDB gets a result or an error", async (t) => {
  const { query, write } = await openRecordedStore(t);
  await write(pairs);
  await fuzz(300, async (random) => {
    const request = pick(random, random.int(4) === 0 ? others : recorded);
    if (random.int(8) > 0) {
      const data = damage(random, types.get(request.tp) ?? DAGRequest, request.data);
      return await query({ ...request, data });
    }
    const whole = Request.decode(damage(random, Request, Request.encode(request)));
    if (whole.ok) await query(whole.value);
  });
});

test("a request of TiDB for a damaged row or index entry gets a result or an error", async (t) => {
  const { query, write } = await openRecordedStore(t);
  await fuzz(100, async (random) => {
    const request = pick(random, random.int(4) === 0 ? others : recorded);
    const read = pairs.filter(({ key }) =>
      request.ranges.some(({ start, end }) => key.compare(start) >= 0 && key.compare(end) < 0),
    );
    if (read.length === 0) return;
    const good = pick(random, read);
    const isKeyDamaged = random.int(3) === 0;
    const key = isKeyDamaged
      ? Buffer.concat([Buffer.from("t"), damageBytes(random, good.key.subarray(1))])
      : good.key;
    await write([{ key, value: isKeyDamaged ? good.value : damageBytes(random, good.value) }]);
    await query({ ...request, ranges: [{ start: key, end: Buffer.concat([key, Buffer.of(0)]) }] });
  });
});
