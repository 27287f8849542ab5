// SAMPAN_FUZZ_ROUNDS=N damages that many deltas and blobs.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import test from "node:test";
import { constants, gzipSync, zstdCompressSync } from "node:zlib";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { Column, columnBytesMax, readFrames } from "./diff/frames.ts";
import { segmentUnits, slots } from "./diff/segments.ts";
import { runTask, type Task } from "./tasks.ts";
import { huffman, memberOfBits } from "./testing/deflate-writer.ts";
import { layerVersions, mixedVersions, randomText } from "./testing/layers.ts";

const rounds = Number(process.env["SAMPAN_FUZZ_ROUNDS"] ?? 100);

function run(task: Task) {
  const chunks: Buffer[] = [];
  const result = runTask(task, (chunk) => void chunks.push(Buffer.from(chunk)));
  return { code: result.ok ? "ok" : result.error.code, output: Buffer.concat(chunks) };
}

const make = (base: Buffer, target: Buffer, bytesMax = 2 ** 30) =>
  run({ type: "make", base, target, bytesMax });
const apply = (base: Buffer, delta: Buffer, target: Buffer) =>
  run({
    type: "apply",
    base,
    delta,
    digest: `sha256:${hash("sha256", target)}`,
    size: target.length,
  });

/** Returns the delta's size as a share of the target's. */
function rebuild(base: Buffer, target: Buffer, label = ""): number {
  const made = make(base, target);
  assert.equal(made.code, "ok", label);
  const applied = apply(base, made.output, target);
  assert.equal(applied.code, "ok", label);
  assert.ok(applied.output.equals(target), label);
  return made.output.length / target.length;
}

test("zlib's output is rebuilt at every level, with every strategy", () => {
  const { Z_DEFAULT_STRATEGY, Z_FILTERED, Z_HUFFMAN_ONLY, Z_RLE, Z_FIXED } = constants;
  for (const strategy of [Z_DEFAULT_STRATEGY, Z_FILTERED, Z_HUFFMAN_ONLY, Z_RLE, Z_FIXED]) {
    for (let level = 0; level <= 9; level++) {
      const seed = 10 * strategy + level;
      const options = { level, strategy, memLevel: 1 + (seed % 9) };
      const [base, target] = mixedVersions(createSimulatedRandom(seed, "layers"), 100_000).map(
        (each) => gzipSync(each, options),
      ) as [Buffer, Buffer];
      const share = rebuild(base, target, `seed ${seed}`);
      // Small blocks consist largely of their code tables.
      if (options.memLevel >= 8) assert.ok(share < 0.1, `seed ${seed}: ${share}`);
    }
  }
});

test("an uncompressed blob costs its change and little more", () => {
  const random = createSimulatedRandom(1, "layers");
  const base = Buffer.from(random.bytes(3_000_000));
  const changed = Buffer.from(base);
  changed.set(random.bytes(100_000), 1_234_567);
  assert.ok(rebuild(base, changed) < 100_000 / base.length + 0.002);
  const swapped = Buffer.concat([base.subarray(2_000_001), base.subarray(0, 2_000_001)]);
  assert.ok(rebuild(base, swapped) < 0.002);
});

test("a base with more segments than the receiver has slots is read again where needed", () => {
  const random = createSimulatedRandom(2, "layers");
  const block = Buffer.from(random.bytes(1 << 20));
  const blocks = Array.from({ length: 20 }, (_, at) =>
    block.map((byte) => byte * (2 * at + 1) + at),
  );
  const [base, target] = [blocks, blocks.toReversed()].map((each) =>
    gzipSync(
      Buffer.concat(each).map((byte) => byte & 63),
      { strategy: constants.Z_HUFFMAN_ONLY },
    ),
  ) as [Buffer, Buffer];
  assert.ok(rebuild(base, target) < 0.02);
});

test("a blob of many windows and segments is rebuilt", () => {
  const random = createSimulatedRandom(7, "layers");
  const text = randomText(random, 1_000_000);
  const files = Array.from({ length: 400 }, () =>
    text.subarray(random.int(900_000)).subarray(0, 100_000),
  );
  const base = gzipSync(Buffer.concat(files), { level: 1 });
  assert.ok(rebuild(base, gzipSync(Buffer.concat(files.toReversed()), { level: 1 })) < 0.9);
});

test("any number of members is rebuilt, with their header fields and what follows the last", () => {
  const random = createSimulatedRandom(3, "layers");
  const files = Array.from({ length: 300 }, () => gzipSync(randomText(random, random.int(3_000))));
  const flags = 2 | 4 | 8 | 16;
  const header = Buffer.from([
    0x1f,
    0x8b,
    8,
    flags,
    0,
    0,
    0,
    0,
    0,
    3,
    2,
    0,
    0,
    7,
    65,
    0,
    66,
    0,
    1,
    2,
  ]);
  const named = Buffer.concat([header, gzipSync("named").subarray(10)]);
  const target = [named, ...files.toSpliced(100, 1), gzipSync(""), Buffer.alloc(1_024)];
  assert.ok(rebuild(Buffer.concat(files), Buffer.concat(target)) < 0.02);
});

test("padding bits and the longer code of the longest match are kept", () => {
  const literal = huffman("10010001");
  const longest = [huffman("11000100"), [31, 5], huffman("00000")] as const;
  const end = huffman("0000000");
  // The first block has 36 bits, so the stored block after it has one bit of padding.
  const stored = [
    [0, 3],
    [1, 1],
    [0, 16],
    [0xffff, 16],
  ] as const;
  const fields = [[2, 3], literal, ...longest, end, ...stored, [3, 3], end, [0x3f, 6]] as const;
  rebuild(Buffer.of(), memberOfBits(fields));
});

test("empty, equal and unrelated blobs are rebuilt", () => {
  const [one = Buffer.of()] = layerVersions(createSimulatedRandom(4, "layers"), 200_000, 1);
  const [other = Buffer.of()] = layerVersions(createSimulatedRandom(5, "layers"), 200_000, 1);
  for (const base of [Buffer.of(), one]) rebuild(base, Buffer.of());
  assert.ok(rebuild(one, one) < 0.005);
  assert.ok(rebuild(one, other) < 1.15);
  assert.ok(rebuild(Buffer.of(), other) < 1.15);
  assert.equal(make(one, other, other.length / 2).code, "too-large");
});

test("a wrong base or size is refused, and no more than the size is written", () => {
  const [first, base, target] = layerVersions(createSimulatedRandom(6, "layers"), 1_500_000, 3) as [
    Buffer,
    Buffer,
    Buffer,
  ];
  const delta = make(base, target).output;
  assert.equal(apply(first, delta, target).code, "corrupt");
  assert.equal(apply(base.subarray(0, 100_000), delta, target).code, "corrupt");
  const short = apply(base, delta, target.subarray(0, 1_200_000));
  assert.ok(short.code === "corrupt" && short.output.length <= 1_200_000);
  const tooLarge = { fd: -1, size: 2 ** 36 };
  assert.equal(run({ type: "make", base: tooLarge, target, bytesMax: 1 }).code, "too-large");
});

test("a defect is thrown, and not reported as a lack of resources", () => {
  const blob = Buffer.from("blob");
  const write = (): never => {
    throw new TypeError("a defect");
  };
  assert.throws(
    () => runTask({ type: "make", base: blob, target: blob, bytesMax: 99 }, write),
    TypeError,
  );
});

/** Returns a delta of one frame with these columns. */
function deltaOf(columns: readonly Uint8Array[]): Buffer {
  const compressed = columns.map((each) => zstdCompressSync(each));
  const sizes = Buffer.alloc(32);
  for (const [at, { length }] of compressed.entries()) sizes.writeUInt32LE(length, 4 * at);
  return Buffer.concat([Buffer.from("sampan-delta 1\n"), sizes, ...compressed]);
}

test("a column above the limit, and steps that write nothing, are refused", () => {
  const target = Buffer.from("target");
  assert.equal(apply(target, deltaOf([Buffer.alloc(columnBytesMax + 1)]), target).code, "corrupt");
  assert.equal(
    apply(target, deltaOf([Buffer.alloc(99), Buffer.alloc(99)]), target).code,
    "corrupt",
  );
  const copy = deltaOf([Buffer.of(0), Buffer.of(6), Buffer.of(0), Buffer.of(0, 0, 0)]);
  assert.equal(apply(target, copy, target).code, "ok");
});

test("a delta that wastes time is refused, although it gives the digest", () => {
  const target = Buffer.from("target");
  const step = [Buffer.of(0), Buffer.of(6), Buffer.of(0), Buffer.of(0, 0, 0)];
  const padded = deltaOf([...step, Buffer.alloc(columnBytesMax)]);
  assert.equal(apply(target, padded, target).code, "corrupt");

  /** Each step copies one byte from another segment that has the same slot. */
  const reloading = (steps: number): string => {
    const addresses = new Column(new Uint8Array(5 * steps));
    addresses.putNumber(0);
    for (let done = 1; done < steps; done++) addresses.putNumber(2 * slots * segmentUnits);
    const counts = [Buffer.alloc(steps), Buffer.alloc(steps, 1)];
    const columns = [...counts, addresses.bytes.subarray(0, addresses.at), Buffer.alloc(3 * steps)];
    return apply(target, deltaOf(columns), Buffer.alloc(steps, "t")).code;
  };
  assert.deepEqual([reloading(2 * slots), reloading(3 * slots)], ["ok", "corrupt"]);
});

test("damaged deltas and blobs give the right bytes or `corrupt`", () => {
  for (let seed = 0; seed < rounds; seed++) {
    const random = createSimulatedRandom(seed, "layers");
    const damaged = (bytes: Uint8Array): Buffer => {
      const copy = Buffer.from(
        bytes.subarray(0, random.int(8) === 0 ? random.int(bytes.length + 1) : undefined),
      );
      for (let left = 1 + random.int(3); left > 0 && copy.length > 0; left--)
        copy[random.int(Math.min(copy.length, random.int(2) ? 80 : copy.length))] = random.int(256);
      return copy;
    };
    const [base, target] = layerVersions(random, 1 + random.int(40_000)) as [Buffer, Buffer];
    const delta = make(base, target).output;
    // Damage to the compressed bytes would seldom get past zstd, so one column is also damaged before it.
    const columns = Object.values([...readFrames(delta)][0] ?? {}).map(({ bytes }) => bytes);
    const at = random.int(columns.length);
    for (const [from, by] of [
      [base, damaged(delta)],
      [base, deltaOf(columns.with(at, damaged(columns[at] as Uint8Array)))],
      [damaged(base), delta],
    ] as const) {
      const { code, output } = apply(from, by, target);
      assert.ok(
        code === "corrupt" || (code === "ok" && output.equals(target)),
        `seed ${seed}: ${code}`,
      );
    }
    const [oddBase, oddTarget] = seed % 2 ? [damaged(base), target] : [base, damaged(target)];
    const { code } = make(oddBase, oddTarget);
    if (code !== "corrupt") rebuild(oddBase, oddTarget, `seed ${seed}`);
  }
});
