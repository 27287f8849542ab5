// RocksDB's rewrite of backup files gives the same rows as the one in TypeScript.

import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import {
  dataRange,
  encodeWrite,
  newWrite,
  versionKey,
  writtenKeyBytesMax,
} from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { openRocksEngine, openSstFiles } from "../../engine/rocksdb.ts";
import type { SstBuilder } from "../../engine/sst-files.ts";
import { putTable } from "../../engine/tables/tables.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { buildRestoredTables, type RestoreSource } from "./restored-tables.ts";
import { entryRowBytes } from "./table-ingest.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const bytes = (text: string) => Buffer.from(text);
const all = dataRange(bytes(""), null);
const ts = 2n ** 58n;

async function openBackup(context: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "restored-"));
  const disk = await openRocksEngine(env, { directory: join(directory, "data") });
  const files = await openSstFiles(join(directory, "scratch"));
  const [writes, values] = [files.create(), files.create()];
  const put = (key: string, length: number, startTs = ts) => {
    const value = Buffer.alloc(length, key);
    // TiKV's backups can have short values in the file of values.
    const isLong = length > 255 || length === 7;
    if (isLong) values.add(versionKey(bytes(key), startTs), value);
    const write = {
      ...newWrite("put", startTs, isLong ? null : value),
      source: 1n,
      restoredAbove: 3n,
    };
    writes.add(versionKey(bytes(key), startTs + 1n), encodeWrite(write));
  };
  for (const [at, length] of [0, 1, 7, 255, 256, 9_000, 20, 300].entries()) {
    for (const startTs of [ts + BigInt(at), 5n]) put(`a${at}${"k".repeat(at)}`, length, startTs);
  }
  const irregular = {
    b: encodeWrite(newWrite("delete", ts, null)),
    c: encodeWrite(newWrite("put", ts, null)),
    d: Buffer.of(0x50, 0x80),
  };
  for (const [prefix, record] of Object.entries(irregular)) {
    put(`${prefix}1`, 1);
    writes.add(versionKey(bytes(`${prefix}2`), ts), record);
    put(`${prefix}3`, 1);
  }
  put("e1", 1);
  put("e2", entryRowBytes);
  put("f1", 1);
  put("f2".padEnd(writtenKeyBytesMax), 1);
  const open = async (builder: SstBuilder) =>
    files.open(Readable.from([await builder.finish({ type: "lz4", level: 0 })]));
  const pair = { writes: await open(writes), values: await open(values) };
  context.after(async () => {
    await Promise.all([pair.writes.close(), pair.values.close(), disk.close()]);
    await rm(directory, { recursive: true });
  });
  const sourceOf = (from: string, to: string, start = "", end?: string): RestoreSource => ({
    pair,
    rule: { oldKeyPrefix: bytes(from), newKeyPrefix: bytes(to), newTimestamp: 0n },
    range: { start: bytes(start), end: end === undefined ? null : bytes(end) },
  });
  return { disk, sourceOf, staged: () => readdir(join(directory, "data", "tables")) };
}

async function restoredIn(engine: Engine, source: RestoreSource, commitTs: bigint | null) {
  const families = ["write", "default"] as const;
  const batch = createWriteBatch();
  for (const family of families) batch.deleteRange(family, all.lower, all.upper);
  const times = { commitTs, safePoint: 77n };
  for (const table of await buildRestoredTables(engine.tables ?? assert.fail(), source, times))
    putTable(batch, table);
  await engine.write(batch, { sync: false });
  const found: string[] = [];
  for (const family of families) {
    const rows = engine.iterate(family, { ...all, reverse: false, snapshot: null });
    while (await rows.next())
      found.push(`${family} ${rows.key.toString("hex")} ${rows.value.toString("hex")}`);
    rows.close();
  }
  return found;
}

test("both engines rewrite prefixes and timestamps alike", async (context) => {
  const { disk, sourceOf, staged } = await openBackup(context);
  const memory = createMemoryEngine(env, {});
  for (const [source, count] of [
    [sourceOf("a", "longer prefix"), 11],
    [sourceOf("a", "n", "n2kk", "n5kkkkk"), 4],
    [sourceOf("", "", "", "c"), 12],
    [sourceOf("a", "n", "o"), 0],
    [sourceOf("a", "n", "", "m"), 0],
  ] as const) {
    for (const commitTs of [null, 2n * ts]) {
      const rows = await restoredIn(disk, source, commitTs);
      assert.equal(rows.length, count);
      assert.deepEqual(rows, await restoredIn(memory, source, commitTs));
    }
  }
  assert.deepEqual(await staged(), []);
});

test("a table ends before a deletion, a missing value, damage, a huge row or a long key", async (context) => {
  const { disk, sourceOf } = await openBackup(context);
  for (const prefix of "bcdef") {
    assert.equal((await restoredIn(disk, sourceOf(prefix, "new"), null)).length, 1, prefix);
  }
});
