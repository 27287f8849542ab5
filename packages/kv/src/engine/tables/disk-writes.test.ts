// A batch with tables is interrupted at each of its steps on a real RocksDB.

import assert from "node:assert/strict";
import { link, mkdtemp, readdir, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { open } from "@sampan/rocksdb";
import { bytes, put, rows } from "../conformance/engine-case.ts";
import { buildTable } from "../conformance/tables.ts";
import { type Engine, families } from "../engine.ts";
import { openRocksEngine } from "../rocksdb.ts";
import { createWriteBatch } from "../write-batch.ts";
import { DiskTables } from "./disk-tables.ts";
import { DiskWrites } from "./disk-writes.ts";
import { putTable } from "./tables.ts";

const { env } = createSimulatedWorld(1);
const before = [["a=old", "b=old"], [], [], []];
const after = [["a=new", "d=last"], [], ["a=new"], ["applied=1"]];
const allRows = (engine: Engine) => Promise.all(families.map((family) => rows(engine, family)));

async function prepare(context: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), "disk-writes-"));
  context.after(() => rm(directory, { recursive: true }));
  const first = await openRocksEngine(env, { directory });
  await put(first, { a: "old", b: "old" });
  await first.close();
  const database = await open({ path: directory, families, createIfMissing: false });
  const tables = new DiskTables(database, join(directory, "tables"), 1024);
  const batch = createWriteBatch();
  batch.deleteRange("default", bytes("a"), bytes("z"));
  putTable(batch, await buildTable({ tables }, "default", { a: "new", c: "new" }));
  putTable(batch, await buildTable({ tables }, "write", { a: "new" }));
  batch.delete("default", bytes("c"));
  putTable(batch, await buildTable({ tables }, "default", { d: "last" }));
  batch.put("raft", bytes("applied"), bytes("1"));
  await buildTable({ tables }, "default", { unused: "" });
  return { batch, database, directory, tables, writes: new DiskWrites(database, tables) };
}

for (const failing of [1, 2, 3]) {
  for (const moment of ["before", "during", "after"]) {
    test(`a batch stays atomic if it fails ${moment} ingestion ${failing}`, async (context) => {
      const { batch, database, directory, writes } = await prepare(context);
      const ingest = database.ingest.bind(database);
      let count = 0;
      database.ingest = async (family, paths) => {
        if (++count < failing) return ingest(family, paths);
        const [path = ""] = paths;
        // RocksDB has linked and changed the file, but not yet removed its old name.
        if (moment === "during") await link(path, `${path}.kept`);
        if (moment !== "before") await ingest(family, paths);
        if (moment === "during") await rename(`${path}.kept`, path);
        throw new IoError("disk-full", "no space");
      };
      const later = createWriteBatch();
      later.put("default", bytes("later"), bytes(""));
      const written = [batch, later].map((each) => writes.write(each.encoded(), { sync: true }));
      await Promise.all(written.map((each) => assert.rejects(each, { code: "disk-full" })));
      assert.deepEqual(await allRows(database as unknown as Engine), before);
      assert.equal(`${await database.get("default", bytes("b"), database.snapshot())}`, "old");
      await writes.close();

      const engine = await openRocksEngine(env, { directory });
      assert.deepEqual(await allRows(engine), after);
      assert.deepEqual(await readdir(join(directory, "tables")), []);
      await engine.close();
    });
  }
}

test("a file whose stream fails is removed, and writes go on", async (context) => {
  const { batch, database, directory, tables, writes } = await prepare(context);
  const staged = await readdir(join(directory, "tables"));
  async function* broken() {
    yield bytes("part");
    throw new IoError("io", "cut off");
  }
  await assert.rejects(tables.store(broken()), /cut off/);
  assert.deepEqual(await readdir(join(directory, "tables")), staged);
  await writes.write(batch.encoded(), { sync: false });
  assert.deepEqual(await allRows(database as unknown as Engine), after);
  await writes.close();
});
