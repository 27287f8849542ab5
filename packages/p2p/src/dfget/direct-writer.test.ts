import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { kernelCopyBytesMax, PartialFile } from "./partial-file.ts";

test("a large copy is intact when direct writes and cached ones meet at any offset", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), "sampan-direct-"));
  t.after(() => rm(directory, { recursive: true }));
  const content = randomBytes(1_000_003);
  const partial = await PartialFile.open(directory, "key");
  const buffer = await partial.copyBuffer(kernelCopyBytesMax + 1);
  const spans = [
    [200_001, 262_144],
    [524_288, content.length],
    [65_536, 200_001],
    [0, 65_536],
  ] as const;
  for (const [start, end] of spans) {
    buffer.set(content.subarray(start, end));
    await partial.write(start, buffer.subarray(0, end - start));
  }
  await partial.write(262_144, content.subarray(262_144, 524_288));
  assert.deepEqual(partial.done, [[0, content.length]]);
  await partial.publish(join(directory, "output"), false);
  await partial.close(false);
  assert.ok(content.equals(await readFile(join(directory, "output"))));
});
