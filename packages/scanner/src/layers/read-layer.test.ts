import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { seededRandom, tarArchive, tarFile } from "@sampan/oci/testing";
import type { Detector } from "../detectors/detector.ts";
import { ScanError } from "../model.ts";
import { dpkgStatus } from "../testing/layers.ts";
import { indexOf, tarLayer } from "../testing/tar-layer.ts";
import { defaultLayerLimits, type LayerLimits } from "./limits.ts";

const statusPath = "var/lib/dpkg/status";
const status = dpkgStatus([{ name: "bash", version: "5.2" }]);
const plain = await tarLayer({ padding: "x".repeat(3000), [statusPath]: status });
const limited = (limits: Partial<LayerLimits>) => ({
  limits: { ...defaultLayerLimits, ...limits },
});
const fails = (result: Promise<unknown>, message: RegExp) =>
  assert.rejects(result, { name: "ScanError", message });

/** Returns a zstd frame with these blocks and a window of 2^`windowLog` bytes. */
function zstdFrame(blocks: readonly (Buffer | { zeros: number })[], windowLog = 17): Buffer {
  const parts = blocks.flatMap((block, position) => {
    const isRaw = Buffer.isBuffer(block);
    const sizeAndType = isRaw ? block.length << 3 : (block.zeros << 3) | 2;
    const header = Buffer.alloc(3);
    header.writeUIntLE(sizeAndType | Number(position === blocks.length - 1), 0, 3);
    return [header, isRaw ? block : Buffer.of(0)];
  });
  return Buffer.concat([Buffer.of(0x28, 0xb5, 0x2f, 0xfd, 0, (windowLog - 10) << 3), ...parts]);
}

function testDetector(overrides: Partial<Detector>): Detector {
  return {
    name: "test file",
    maxBytes: 2 ** 30,
    required: false,
    wants: () => true,
    parse: async ({ path }) => [{ type: "npm", name: path, version: "1" }],
    ...overrides,
  };
}

test("plain, gzip and zstd layers give the same index, also in several frames", async () => {
  const expected = await indexOf(plain);
  assert.equal(expected.files[0]?.packages?.[0]?.name, "bash");
  const start = plain.subarray(0, 1000);
  const rest = plain.subarray(1000);
  const skippable = Buffer.from("502a4d1802000000abcd", "hex");
  const empty = Buffer.alloc(0);
  for (const parts of [
    [gzipSync(plain)],
    [gzipSync(start), gzipSync(rest)],
    [zstdFrame([start, empty, rest, empty])],
    [zstdFrame([...Array(8200).fill(empty), plain], 27)],
    [skippable, zstdFrame([start]), zstdFrame([empty]), zstdFrame([rest]), skippable],
  ]) {
    assert.deepEqual(await indexOf(Buffer.concat(parts)), expected);
  }
  assert.deepEqual((await indexOf(empty)).files, []);
});

const hasZstd = spawnSync("zstd", ["--version"]).status === 0;
test("layers from the zstd command are read", { skip: !hasZstd && "needs zstd" }, async () => {
  const noise = Buffer.from(seededRandom(1).bytes(150_000));
  const large = await tarLayer({ a: noise, b: noise.toString("hex"), [statusPath]: status });
  for (const input of [plain, large]) {
    for (const flags of [[], ["--no-check"], [`--stream-size=${input.length}`]]) {
      const { stdout } = spawnSync("zstd", ["-c", ...flags], { input });
      assert.deepEqual(await indexOf(stdout), await indexOf(input));
    }
  }
});

test("a truncated or damaged layer is an error", async () => {
  for (const layer of [gzipSync(plain), zstdFrame([plain])]) {
    for (const length of [5, 40, layer.length >> 1, layer.length - 1]) {
      await fails(indexOf(layer.subarray(0, length)), /truncated or damaged/);
    }
  }
  // These end in a header, in a skipped file and in the database.
  for (const length of [100, 1024, 4096, 4100]) {
    await fails(indexOf(plain.subarray(0, length)), /truncated or damaged/);
  }
  const wrongChecksum = gzipSync(plain);
  wrongChecksum.writeUInt32LE(0, wrongChecksum.length - 8);
  await fails(indexOf(wrongChecksum), /truncated or damaged/);
  await fails(indexOf(Buffer.from("not a tar archive ".repeat(100))), /truncated or damaged/);
});

test("a layer with random damage gives an index or a ScanError", async () => {
  const random = seededRandom(2);
  for (const layer of [plain, gzipSync(plain), zstdFrame([plain])]) {
    for (let round = 0; round < 50; round++) {
      const damaged = Buffer.from(layer);
      const [position = 0, value = 0] = random.bytes(2);
      damaged[position % layer.length] = value;
      await indexOf(damaged).catch((error) => assert.ok(error instanceof ScanError, error));
    }
  }
});

test("a layer that exceeds a limit is an error", async () => {
  const bombLimits = limited({ expansionBytesMax: 1000 });
  await fails(indexOf(gzipSync(Buffer.alloc(2_000_000)), bombLimits), /decompression bomb/);
  // 13 GB in 400 KB.
  const bomb = zstdFrame(Array(100_000).fill({ zeros: 128 * 1024 }));
  await fails(indexOf(bomb, bombLimits), /decompression bomb/);
  await fails(indexOf(zstdFrame([plain], 30)), /zstd window of more than 134217728 bytes/);
  await fails(indexOf(plain, limited({ entriesMax: 1 })), /more than 1 files/);
  await fails(indexOf(plain, limited({ packagesMax: 0 })), /more than 0 packages/);
  await fails(indexOf(plain, limited({ indexBytesMax: 50 })), /larger than 50 bytes/);
  await fails(indexOf(await tarLayer({ ["a/".repeat(3000)]: "" })), /more than 4096 characters/);
});

test("a path may contain .. but must not leave the root", async () => {
  const inside = await indexOf(await tarLayer({ [`tmp/../${statusPath}`]: status }));
  assert.equal(inside.files[0]?.path, statusPath);
  await fails(indexOf(await tarLayer({ "a/../../etc/passwd": "" })), /outside its root/);
  const link = await tarLayer({ a: { type: "link", linkname: "../../etc/passwd" } });
  await fails(indexOf(link), /outside its root/);
});

test("a hard link to a file that no detector wanted needs a second pass", async () => {
  const layer = await tarLayer({
    "store/0123": status,
    [statusPath]: { type: "link", linkname: "store/0123" },
  });
  assert.deepEqual((await indexOf(layer)).files, (await indexOf(plain)).files);
  await fails(indexOf(layer, { canReopen: false }), /hard link to \/store\/0123/);
});

test("a damaged or large file is a warning, unless its detector is required", async () => {
  const layer = await tarLayer({ file: "12345" });
  const cases: [Partial<Detector>, string][] = [
    [{ maxBytes: 4 }, "it is larger than 4 bytes"],
    [{ parse: () => Promise.reject(new RangeError("bad offset")) }, "bad offset"],
  ];
  for (const [overrides, reason] of cases) {
    const warning = `cannot read the test file /file: ${reason}`;
    const { files } = await indexOf(layer, { detectors: [testDetector(overrides)] });
    assert.deepEqual(
      files.map((file) => [file.path, file.warning]),
      [["file", warning]],
    );
    const required = testDetector({ ...overrides, required: true });
    await fails(indexOf(layer, { detectors: [required] }), new RegExp(warning));
  }
});

test("a detector gets only the files whose start it accepts", async () => {
  const layer = await tarLayer({ yes: "y".repeat(9000), no: "n".repeat(9000), empty: "" });
  const accepts = (head: Buffer) => head.toString() === "y".repeat(4096);
  const { files } = await indexOf(layer, { detectors: [testDetector({ accepts })] });
  assert.deepEqual(
    files.map(({ path }) => path),
    ["yes"],
  );
});

test("small and large files can be read at any offset and leave no temporary file", async (t) => {
  const parent = mkdtempSync(join(tmpdir(), "sampan-test-"));
  t.after(() => rmSync(parent, { recursive: true }));
  const temporaryDirectory = join(parent, "layer");
  for (const size of [300_000, 9_000_000]) {
    const bytes = Buffer.alloc(size, "0123456789abc");
    const parse: Detector["parse"] = async (_, content) => {
      assert.ok(content.read(99_000, 150_000).equals(bytes.subarray(99_000, 249_000)));
      assert.ok(content.read(size - 5, 2 ** 40).equals(bytes.subarray(-5)));
      assert.equal(content.read(size + 1, 1).length, 0);
      assert.ok(readFileSync(content.temporaryPath()).equals(bytes));
      throw new ScanError("checked");
    };
    const options = { detectors: [testDetector({ parse, required: true })], temporaryDirectory };
    await fails(indexOf(await tarLayer({ bytes }), options), /: checked$/);
    assert.equal(existsSync(temporaryDirectory), false);
  }
});

test("a global PAX header does not rename the later files", async () => {
  const bytes = Buffer.from("10 path=b\n");
  const global = { type: "other", flag: "g", path: "g", bytes } as const;
  const layer = tarArchive([global, tarFile(statusPath, status, { pax: { uid: "1" } })]);
  assert.equal((await indexOf(Buffer.from(layer))).files[0]?.path, statusPath);
});

test("the PAX and long-name headers of a layer have one limit, repeated or not", async () => {
  const bytes = Buffer.from("5 a=\n".repeat(20));
  const header = (flag: string) => ({ type: "other", flag, path: "h", bytes }) as const;
  const [first, last] = [tarFile("a", "x"), tarFile(statusPath, status)];
  const layer = Buffer.from(
    tarArchive([header("g"), header("L"), first, header("x"), header("x"), last]),
  );
  const index = (extendedHeaderBytesMax: number) =>
    indexOf(layer, limited({ extendedHeaderBytesMax }));
  assert.equal((await index(400)).files[0]?.path, statusPath);
  await fails(index(399), /^the layer has over 399 bytes of PAX and long-name headers$/);
});
