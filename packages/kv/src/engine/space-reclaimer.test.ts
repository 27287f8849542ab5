// Deleted rows leave the disk without any further write, and the other rows stay.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import type { WriteBatch } from "./engine.ts";
import { openRocksEngine } from "./rocksdb.ts";
import type { Database } from "./space-reclaimer.ts";
import { putTable } from "./tables/tables.ts";
import { createWriteBatch } from "./write-batch.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const rowBytes = 64 * 1024;
const rows = [...Array(100).keys()];
const keyOf = (row: number) => Buffer.from(`z${String(row).padStart(3, "0")}`);
const options = { timeout: 120_000 };

/** Opens an engine whose files hold `rows`. */
async function openFilled(context: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "space-"));
  let engine = await openRocksEngine(env, { directory });
  const stop = new AbortController();
  let running = Promise.resolve();
  context.after(async () => {
    stop.abort();
    await running;
    await engine.close();
    await rm(directory, { recursive: true });
  });
  const write = (fill: (batch: WriteBatch) => void) => {
    const batch = createWriteBatch();
    fill(batch);
    return engine.write(batch, { sync: false });
  };
  const reopen = async () => {
    await engine.close();
    engine = await openRocksEngine(env, { directory });
  };
  const fileBytes = () =>
    readdirSync(directory)
      .filter((name) => name.endsWith(".sst"))
      .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, size) => sum + size, 0);
  await write((batch) => {
    for (const row of rows) batch.put("default", keyOf(row), randomBytes(rowBytes));
  });
  await reopen();
  assert.ok(fileBytes() > rows.length * rowBytes);
  return {
    write,
    reopen,
    async ingest(row: number) {
      const table = await engine.tables?.build("default", [{ key: keyOf(row), value: keyOf(row) }]);
      await write((batch) => putTable(batch, table ?? assert.fail()));
    },
    fileCount: () => readdirSync(directory).filter((name) => name.endsWith(".sst")).length,
    snapshot: () => engine.snapshot(),
    first: (row: number) =>
      engine.first("default", { lower: keyOf(row), upper: keyOf(row + 1) }, null),
    reclaim({ isFull }: { readonly isFull: boolean }) {
      running = engine.reclaimSpace({ isDiskFull: () => isFull, intervalMs: 10 }, stop.signal);
    },
    async expectOnly(left: readonly number[]) {
      while (fileBytes() > (left.length + 0.5) * rowBytes && !context.signal.aborted) {
        await env.clock.sleep(10);
      }
      const values = await engine.getMany("default", rows.map(keyOf), null);
      assert.deepEqual(
        rows.filter((row) => values[row] !== null),
        left,
      );
    },
  };
}

test(
  "small ingested files are joined, also those from before a restart",
  options,
  async (context) => {
    const disk = await openFilled(context);
    const added = Array.from({ length: 24 }, (_, at) => 200 + at);
    const untilJoined = async () => {
      while (disk.fileCount() > 6 && !context.signal.aborted) await env.clock.sleep(10);
    };
    for (const row of added.slice(0, 12)) await disk.ingest(row);
    await disk.reopen();
    assert.ok(disk.fileCount() > 12);
    disk.reclaim({ isFull: false });
    await untilJoined();
    for (const row of added.slice(12)) await disk.ingest(row);
    await untilJoined();
    for (const row of added) assert.deepEqual((await disk.first(row))?.value, keyOf(row));
  },
);

test("the space of deleted keys is freed", options, async (context) => {
  const disk = await openFilled(context);
  disk.reclaim({ isFull: false });
  await disk.write((batch) => {
    for (const row of rows) if (row % 2 === 1) batch.delete("default", keyOf(row));
  });
  await disk.expectOnly(rows.filter((row) => row % 2 === 0));
});

test("the space of a deleted range is freed, and a later put stays", options, async (context) => {
  const disk = await openFilled(context);
  disk.reclaim({ isFull: false });
  await disk.write((batch) => {
    batch.deleteRange("default", keyOf(99), keyOf(99));
    batch.deleteRange("default", keyOf(10), keyOf(90));
    batch.put("default", keyOf(10), randomBytes(rowBytes));
  });
  await disk.expectOnly(rows.filter((row) => row <= 10 || row >= 90));
});

test("seeks in a small deleted range soon need no thread again", options, async (context) => {
  const disk = await openFilled(context);
  disk.reclaim({ isFull: false });
  await disk.write((batch) => {
    batch.deleteRange("default", keyOf(10), keyOf(12));
    batch.put("default", keyOf(10), Buffer.from("new"));
  });
  await disk.expectOnly(rows.filter((row) => row !== 11));
  let found = disk.first(10);
  while (found instanceof Promise && !context.signal.aborted) {
    await Promise.all([found, env.clock.sleep(10)]);
    found = disk.first(10);
  }
  assert.deepEqual(found, { key: keyOf(10), value: Buffer.from("new") });
});

test("rows that a snapshot still sees are freed after its release", options, async (context) => {
  const disk = await openFilled(context);
  const snapshot = disk.snapshot();
  const { database } = snapshot as unknown as { readonly database: Database };
  const looks = context.mock.method(database, "property");
  const compactions = context.mock.method(database, "compact");
  disk.reclaim({ isFull: true });
  await disk.write((batch) => batch.deleteRange("default", keyOf(0), keyOf(90)));
  while (looks.mock.callCount() < 8 && compactions.mock.callCount() === 0)
    await env.clock.sleep(10);
  assert.equal(compactions.mock.callCount(), 0);
  snapshot.release();
  await disk.expectOnly(rows.slice(90));
});

test("a full disk frees even a few rows deleted before a restart", options, async (context) => {
  const disk = await openFilled(context);
  await disk.write((batch) => batch.deleteRange("default", keyOf(0), keyOf(3)));
  await disk.reopen();
  disk.reclaim({ isFull: true });
  await disk.expectOnly(rows.slice(3));
});
