import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { dataKey, versionKey } from "../core/index.ts";
import type { EngineRow, Family, VisibleIterator, WriteBatch } from "../engine/engine.ts";
import { createMemoryEngine, type MemoryEngine } from "../engine/memory.ts";
import { putTable } from "../engine/tables/tables.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { Applier } from "./apply.ts";
import { never } from "./garbage-index.ts";
import { encodeRawValue } from "./raw/raw-value.ts";
import { beginCommits } from "./transactional/testing/command-world.ts";

const key = Buffer.from("k");
const name = dataKey(key);
const value = Buffer.from("v");

async function withEngine(body: (engine: MemoryEngine) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, { delayMsMax: 3 });
  await world.drive(beginCommits(engine).then(() => body(engine)));
}

async function openApplier(engine: MemoryEngine) {
  const applier = new Applier(createSimulatedWorld(1).env.clock, engine, "v1");
  await applier.open();
  const write = (fill: (batch: WriteBatch) => void): Promise<void> => {
    const batch = createWriteBatch();
    fill(batch);
    const written = applier.engine.write(batch, { sync: true });
    // Reuse the batch at once, as the store's next command does.
    batch.clear();
    batch.put("raft", Buffer.from("something else"), value);
    return written;
  };
  return { applier, write };
}

test("a lock is tracked from its write until its deletion is on disk", () =>
  withEngine(async (engine) => {
    const { applier, write } = await openApplier(engine);
    const locked = write((batch) => batch.put("lock", name, value));
    assert.equal(applier.locks.mayHave(name), true);
    await locked;
    const unlocked = write((batch) => batch.delete("lock", name));
    assert.equal(applier.locks.mayHave(name), true);
    await unlocked;
    assert.equal(applier.locks.areNone, true);
  }));

test("of a lock that goes and one that comes in the same batch the last one counts", () =>
  withEngine(async (engine) => {
    const { applier, write } = await openApplier(engine);
    await write((batch) => batch.put("lock", name, value));
    await write((batch) => {
      batch.delete("lock", name);
      batch.put("lock", name, value);
    });
    assert.equal(applier.locks.mayHave(name), true);
    await write((batch) => {
      batch.put("lock", name, value);
      batch.delete("lock", name);
    });
    assert.equal(applier.locks.areNone, true);
  }));

test("a range deletion ends the tracking of its locks only", () =>
  withEngine(async (engine) => {
    const { applier, write } = await openApplier(engine);
    const after = dataKey(Buffer.from("l"));
    await write((batch) => {
      for (const each of [name, after]) batch.put("lock", each, value);
    });
    await write((batch) => batch.deleteRange("lock", Buffer.from("z"), after));
    assert.deepEqual([applier.locks.mayHave(name), applier.locks.mayHave(after)], [false, true]);
  }));

test("raw keys of any length may share the write CF", () =>
  withEngine(async (engine) => {
    const { write } = await openApplier(engine);
    for (let bytes = 1; bytes < 40; bytes += 1) {
      const rawKey = Buffer.alloc(bytes, "z");
      await write((batch) => batch.put("write", rawKey, value));
      assert.deepEqual(await engine.get("write", rawKey, null), value);
    }
  }));

test("a key is as new as its last write, before and after a restart", () =>
  withEngine(async (engine) => {
    const { applier, write } = await openApplier(engine);
    assert.equal(applier.newest.areBefore(key, 50n), true);
    await write((batch) => {
      batch.deleteRange("write", Buffer.from("a"), Buffer.from("b"));
      batch.put("write", versionKey(key, 40n), value);
    });
    assert.equal(applier.newest.areBefore(key, 40n), false);
    assert.equal(applier.newest.areBefore(key, 41n), true);
    const again = await openApplier(engine);
    assert.equal(again.applier.newest.areBefore(key, 41n), false);
  }));

test("the store's engine has the native scan if, and only if, the disk has it", () => {
  const { env } = createSimulatedWorld(1);
  const plain = createMemoryEngine(env, {});
  assert.equal(new Applier(env.clock, plain, "v2").engine.iterateVisible, undefined);
  const iterator = {} as VisibleIterator;
  const native = Object.assign(createMemoryEngine(env, {}), { iterateVisible: () => iterator });
  const { engine } = new Applier(env.clock, native, "v2");
  const options = {
    lower: key,
    upper: key,
    readTs: Buffer.alloc(8),
    keysOnly: true,
    rowsWanted: 1,
  };
  assert.equal(engine.iterateVisible?.(options), iterator);
});

async function batchWithTable(engine: MemoryEngine, family: Family, row: EngineRow) {
  const batch = createWriteBatch();
  putTable(batch, (await engine.tables.build(family, [row])) ?? assert.fail());
  return batch;
}

test("the locks of a table are tracked", () =>
  withEngine(async (engine) => {
    const { applier } = await openApplier(engine);
    await applier.write(await batchWithTable(engine, "lock", { key: name, value }), { sync: true });
    assert.equal(applier.locks.mayHave(name), true);
    assert.equal(applier.locks.mayHave(dataKey(Buffer.from("other"))), false);
  }));

test("the versions of a table conflict with older transactions, and are examined by GC", () =>
  withEngine(async (engine) => {
    const { applier } = await openApplier(engine);
    const round = { engine, now: 0n, signal: new AbortController().signal };
    await applier.versions.sweep(round, async () => ({ due: never, rest: null, isEmpty: true }));
    const row = { key: versionKey(key, 50n), value };
    const range = { lower: name, upper: Buffer.from("{") };
    assert.equal(applier.versions.firstPending(range), null);
    await applier.write(await batchWithTable(engine, "write", row), { sync: true });
    assert.deepEqual(applier.versions.firstPending(range), range);
    assert.equal(applier.newest.areBefore(key, 40n), false);
    assert.equal(applier.newest.areBefore(key, 60n), true);
    assert.equal((await openApplier(engine)).applier.newest.areBefore(key, 40n), false);
  }));

test("the raw values of a table expire", async () => {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, {});
  const applier = new Applier(world.env.clock, engine, "v1ttl");
  const { signal } = new AbortController();
  const expire = () => world.drive(applier.expiry.remove(applier.engine, 10_000, signal));
  await applier.open();
  assert.equal(await expire(), 0);
  const row = { key: name, value: Buffer.from(encodeRawValue("v1ttl", value, 5)) };
  await applier.write(await batchWithTable(engine, "default", row), { sync: true });
  assert.equal(await expire(), 1);
});
