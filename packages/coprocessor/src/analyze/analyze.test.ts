import assert from "node:assert/strict";
import { test } from "node:test";
import { DatumWriter, datumFlags } from "../codec/datum.ts";
import type { ColumnInfo } from "../request.ts";
import { startAnalysis } from "./analyze.ts";
import { Histogram } from "./histogram.ts";
import { murmur3 } from "./murmur3.ts";
import { type AnalyzeRequest, analyzeTypes } from "./request.ts";
import { FmSketch } from "./sketches.ts";

const hashOf = (bytes: Buffer) => murmur3(bytes, 0, bytes.length);
const sizes = { bucketSize: 4n, sketchSize: 1000n, cmsketchDepth: 2, cmsketchWidth: 2048 };
const plain = { collation: -63, columnLen: -1, decimal: -1, flag: 0, elems: [] };
const column = (columnId: bigint, tp: number, more: Partial<ColumnInfo> = {}): ColumnInfo => {
  return { ...plain, columnId, tp, defaultVal: Buffer.alloc(0), pkHandle: false, ...more };
};
const colReq = {
  ...sizes,
  columnsInfo: [column(1n, 8, { pkHandle: true }), column(2n, 15, { collation: -46 })],
  primaryColumnIds: [],
  primaryPrefixColumnIds: [],
  columnGroups: [{ columnOffsets: [1n] }, { columnOffsets: [0n, 1n] }],
  sampleSize: 0n,
  sampleRate: 1,
};

function keyOf(kind: "_r" | "_i", ...numbers: readonly number[]): Buffer {
  const writer = new DatumWriter();
  writer.latin1("t");
  writer.int(100);
  writer.latin1(kind);
  for (const [index, number] of numbers.entries()) {
    if (index > 0) writer.byte(datumFlags.int);
    writer.int(number);
  }
  return writer.take();
}

const textDatum = (text: string) => Buffer.from([2, 2 * text.length, ...Buffer.from(text)]);
/** Rows of format 1, in which the text has the column ID 2. */
const rows = ["a", "a  ", null, "bb"].map((text, handle) => {
  const datum = text === null ? Buffer.of(0) : textDatum(text);
  return [keyOf("_r", handle), Buffer.concat([Buffer.of(8, 4), datum])] as const;
});

function analyze(request: Partial<AnalyzeRequest>, pairs: readonly (readonly [Buffer, Buffer])[]) {
  const weights = [0.1, 0.9, 0.5, 0.7];
  const whole = { tp: 0, flags: 0n, idxReq: null, colReq: null, ...request };
  const collector = startAnalysis(
    whole,
    { nowMs: () => 0, uuid: () => "" },
    () => weights.shift() ?? 0,
  );
  for (const [key, value] of pairs) collector.push(key, value, 0, value.length);
  return collector.finish();
}

test("the hash is MurmurHash3", () => {
  const known = [
    ["", 0n, 0n],
    ["hello", 0xcbd8a7b341bd9b02n, 0x5b1e906a48ae1d19n],
    ["hello, world", 0x342fac623a5ebc8en, 0x4cdcbc079642414dn],
    ["The quick brown fox jumps over the lazy dog.", 0xcd99481f9ee902c9n, 0x695da1a38987b6e7n],
  ] as const;
  for (const [text, ...hash] of known) assert.deepEqual(hashOf(Buffer.from(text)), hash);
});

test("a full FM sketch still estimates the distinct values", () => {
  const sketch = new FmSketch({ sketchSize: 500n });
  for (let value = 0; value < 8000; value++) sketch.add(hashOf(Buffer.from(`${value % 5000}`)));
  const { hashset, mask } = sketch.finish();
  assert.ok(hashset.length <= 500);
  assert.ok(Math.abs(Number(mask + 1n) * hashset.length - 5000) < 750);
});

test("an FM sketch holds exactly the hashes that pass its mask, including 0", () => {
  const sketch = new FmSketch({ sketchSize: 100n });
  const hashes = Array.from({ length: 3000 }, (_, at) => hashOf(Buffer.from(`${at % 900 || ""}`)));
  const bytes = hashes.reduce((sum, hash) => sum + sketch.add(hash), 0);
  const { hashset, mask } = sketch.finish();
  const passing = new Set(hashes.map(([hash]) => hash).filter((hash) => (hash & mask) === 0n));
  assert.deepEqual(hashset.toSorted(), [...passing].toSorted());
  assert.equal(bytes, 10 * passing.size);
});

test("a histogram stays within its buckets, and its counts are exact at each bound", () => {
  for (const bucketsMax of [1, 2, 5, 256]) {
    const histogram = new Histogram(BigInt(bucketsMax));
    const rowsOf = (value: number) => 1 + (value % 7) ** 2;
    for (let value = 0; value < 200; value++) histogram.add(Buffer.of(value), rowsOf(value));
    const { buckets, ndv } = histogram.finish(true);
    assert.ok(
      ndv === 200n &&
        buckets.length <= bucketsMax &&
        buckets.length >= Math.min(bucketsMax / 2, 200),
    );
    let [next, count] = [0, 0];
    for (const bucket of buckets) {
      const upper = bucket.upperBound.readUInt8();
      assert.deepEqual(
        [bucket.lowerBound.readUInt8(), Number(bucket.ndv)],
        [next, upper - next + 1],
      );
      for (; next <= upper; next++) count += rowsOf(next);
      assert.deepEqual([bucket.count, bucket.repeats], [BigInt(count), BigInt(rowsOf(upper))]);
    }
    assert.equal(next, 200);
  }
});

test("full sampling counts by collation, and samples the values as they are stored", () => {
  const collect = (more: Partial<typeof colReq>) => {
    const { columnsResp } = analyze(
      { tp: analyzeTypes.fullSampling, colReq: { ...colReq, ...more } },
      rows,
    );
    assert.ok(columnsResp !== null && "rowCollector" in columnsResp);
    return columnsResp.rowCollector;
  };
  const { count, fmSketch, nullCounts, samples, totalSize } = collect({});
  assert.deepEqual([count, samples.length], [4n, 4]);
  assert.deepEqual(nullCounts, [0n, 1n, 1n, 0n]);
  assert.deepEqual(totalSize, [4n, 9n, 9n, 13n]);
  assert.deepEqual(
    fmSketch.map(({ hashset }) => hashset.length),
    [4, 2, 2, 4],
  );
  const textsOf = (more: Partial<typeof colReq>) => collect(more).samples.map(({ row }) => row[1]);
  assert.deepEqual(textsOf({ sampleSize: 2n }), [textDatum("a  "), textDatum("bb")]);
  assert.deepEqual(textsOf({ sampleRate: 0.6 }), [Buffer.of(0), textDatum("a")]);
});

test("a sample's size includes the memory that holds it, once for each row", () => {
  const bytesWith = (count: number) => {
    const columnsInfo = Array.from({ length: count }, (_, at) => column(BigInt(at + 10), 8));
    const request = { ...colReq, columnsInfo, columnGroups: [] };
    const collector = startAnalysis(
      { tp: analyzeTypes.fullSampling, flags: 0n, idxReq: null, colReq: request },
      { nowMs: () => 0, uuid: () => "" },
      () => 0.5,
    );
    collector.push(keyOf("_r", 1), Buffer.of(0), 0, 1);
    return collector.sampleBytes;
  };
  assert.ok(bytesWith(1) > 100);
  assert.equal(bytesWith(50) - bytesWith(1), 49);
});

test("version 1 has a histogram of the handle, and sort keys for the other columns", () => {
  const { columnsResp } = analyze(
    { tp: analyzeTypes.columns, colReq: { ...colReq, sampleSize: 2n } },
    rows,
  );
  assert.ok(columnsResp !== null && "pkHist" in columnsResp);
  const [texts] = columnsResp.collectors;
  assert.deepEqual([columnsResp.pkHist.ndv, texts?.count, texts?.nullCount], [4n, 3n, 1n]);
  assert.deepEqual(texts?.samples, [textDatum("a"), textDatum("bb")]);
  const [first, step] = hashOf(textDatum("a"));
  assert.equal(texts?.cmSketch?.rows[1]?.counters[Number((first + step) % 2048n)], 2);
});

test("a decimal is sampled with the precision of its column, as TiDB looks it up", () => {
  const columnsInfo = [column(2n, 246, { columnLen: 10, decimal: 2 })];
  const request = { tp: analyzeTypes.columns, colReq: { ...colReq, columnsInfo, sampleSize: 1n } };
  const { columnsResp } = analyze(request, [
    [keyOf("_r", 1), Buffer.from("0804" + "0602018205", "hex")],
  ]);
  assert.ok(columnsResp !== null && "pkHist" in columnsResp);
  assert.equal(columnsResp.collectors[0]?.samples[0]?.toString("hex"), "060a028000000232");
});

test("an index's most frequent values leave its count-min sketch, which also has each prefix", () => {
  const keys = [
    [1, 1],
    [1, 2],
    [1, 2],
    [1, 2],
    [2, 1],
  ].map((values, handle) => keyOf("_i", 1, ...values, handle));
  const idxReq = { ...sizes, numColumns: 2, topNSize: 1, version: 2 };
  const { indexResp } = analyze(
    { idxReq },
    keys.map((key) => [key, Buffer.of(0)]),
  );
  const encoded = (...values: number[]) => keyOf("_i", 1, ...values).subarray(19);
  const counted = (value: Buffer) =>
    indexResp?.cms?.rows[0]?.counters[Number(hashOf(value)[0] % 2048n)];
  assert.deepEqual(indexResp?.cms?.topN, [{ data: encoded(1, 2), count: 3n }]);
  assert.deepEqual([encoded(1), encoded(1, 1), encoded(1, 2)].map(counted), [4, 1, 0]);
  assert.deepEqual([indexResp?.hist.ndv, indexResp?.collector.fmSketch.hashset.length], [3n, 3]);
});

test("a request with impossible sizes or offsets is rejected before any row", () => {
  const invalid = [
    [{ tp: 3 }, /type 3 is unknown/],
    [{ tp: analyzeTypes.mixed, colReq }, /does not describe the index/],
    [{ tp: analyzeTypes.columns, colReq: { ...colReq, cmsketchWidth: 2 ** 30 } }, /counters/],
    [
      {
        tp: analyzeTypes.fullSampling,
        colReq: { ...colReq, columnGroups: [{ columnOffsets: [2n] }] },
      },
      /offset 2/,
    ],
  ] as const;
  for (const [request, message] of invalid) assert.throws(() => analyze(request, []), message);
});

test("the sketches of distinct values count as held, even without samples", () => {
  const columnsInfo = [column(1n, 8, { pkHandle: true })];
  const request = { ...colReq, columnsInfo, columnGroups: [], sampleSize: 0n, sampleRate: 0 };
  const collector = startAnalysis(
    { tp: analyzeTypes.fullSampling, flags: 0n, idxReq: null, colReq: request },
    { nowMs: () => 0, uuid: () => "" },
    () => 0.5,
  );
  for (const handle of [1, 2, 3, 3]) collector.push(keyOf("_r", handle), Buffer.of(0), 0, 1);
  assert.equal(collector.sampleBytes, 30);
});
