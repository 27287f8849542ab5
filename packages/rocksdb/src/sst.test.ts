import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { encodeSst, openSst, SstRows } from "./sst.ts";

async function scratch(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-sst-"));
  t.after(() => rm(directory, { recursive: true }));
  return { directory };
}

const keyOf = (at: number) => Buffer.from(`key ${`${at}`.padStart(5, "0")}`);

function rowsUpTo(count: number): SstRows {
  const rows = new SstRows();
  for (let at = 0; at < count; at++) rows.add(keyOf(at), Buffer.alloc(at % 100, at));
  return rows;
}

test("an SST file returns its rows with each compression, in a format that TiKV reads", async (t) => {
  const options = await scratch(t);
  for (const type of ["zstd", "lz4", "snappy"] as const) {
    const file = await encodeSst(
      rowsUpTo(3_000),
      { type, level: type === "zstd" ? 5 : 0 },
      options,
    );
    // The footer starts with the kind of checksum, and has the version before the magic number.
    assert.deepEqual([file.at(-53), file.readUInt32LE(file.length - 12)], [1, 2]);
    const reader = await openSst(file, options);
    const cursor = reader.iterate(keyOf(1_000));
    let at = 1_000;
    for (; await cursor.next(); at++) {
      assert.ok(cursor.key.equals(keyOf(at)) && cursor.value.equals(Buffer.alloc(at % 100, at)));
    }
    assert.equal(at, 3_000);
    await reader.close();
  }
  assert.deepEqual(await readdir(options.directory), []);
});

test("a damaged or truncated SST file is refused before any row is read", async (t) => {
  const options = await scratch(t);
  const file = await encodeSst(rowsUpTo(3_000), { type: "none", level: 0 }, options);
  const flipped = [0, file.length >> 1, file.length - 200, file.length - 1].map((at) =>
    file.map((byte, index) => (index === at ? byte ^ 1 : byte)),
  );
  for (const bad of [...flipped, file.subarray(0, -1), file.subarray(0, 0)]) {
    await assert.rejects(openSst(bad, options), { code: "corrupt" });
  }
  assert.deepEqual(await readdir(options.directory), []);
});

test("an SST file cannot have keys that descend", async (t) => {
  const rows = rowsUpTo(2);
  rows.add(keyOf(0), keyOf(0));
  const encoded = encodeSst(rows, { type: "none", level: 0 }, await scratch(t));
  await assert.rejects(encoded, { code: "invalid" });
});
