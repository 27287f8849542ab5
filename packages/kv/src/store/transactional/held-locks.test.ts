import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { dataKey } from "../../core/index.ts";
import { createMemoryEngine, type MemoryEngine } from "../../engine/memory.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { HeldLocks } from "./held-locks.ts";

const key = dataKey(Buffer.from("k"));
const other = dataKey(Buffer.from("l"));

async function withEngine(body: (engine: MemoryEngine) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  await world.drive(body(createMemoryEngine(world.env, {})));
}

test("until the disk has been read, every key may have a lock", () => {
  const locks = new HeldLocks();
  assert.equal(locks.mayHave(key), true);
  assert.equal(locks.areNone, false);
});

test("locks of an earlier start count until they are taken away", () =>
  withEngine(async (engine) => {
    const batch = createWriteBatch();
    batch.put("lock", key, Buffer.from("L"));
    await engine.write(batch, { sync: true });
    const locks = new HeldLocks();
    await locks.read(engine);
    assert.deepEqual([locks.mayHave(key), locks.mayHave(other)], [true, false]);
    locks.delete(key);
    assert.equal(locks.areNone, true);
  }));

test("beyond the memory limit, every key may have a lock", () =>
  withEngine(async (engine) => {
    const locks = new HeldLocks();
    await locks.read(engine);
    const long = Buffer.alloc(1024 * 1024);
    for (let count = 0; count < 17; count += 1) {
      locks.add(Buffer.concat([long, Buffer.of(count)]));
    }
    assert.equal(locks.mayHave(key), true);
    locks.delete(key);
    assert.equal(locks.areNone, false);
  }));

test("the locks within a range are listed in byte order", async () => {
  const locks = new HeldLocks();
  await withEngine((engine) => locks.read(engine));
  for (const byte of [0xfe, 0x01, 0x80, 0x02, 0xff]) locks.add(Buffer.of(byte));
  const range = { lower: Buffer.of(0x02), upper: Buffer.of(0xff) };
  assert.deepEqual(
    locks.listWithin(range, 5),
    [0x02, 0x80, 0xfe].map((byte) => Buffer.of(byte)),
  );
  assert.equal(locks.listWithin(range, 4), null);
});

test("the set is rebuilt once few locks are left, with the changes made meanwhile", () =>
  withEngine(async (engine) => {
    const locks = new HeldLocks();
    await locks.read(engine);
    locks.add(Buffer.alloc(17 * 1024 * 1024));
    const [gone, added] = [Buffer.from("gone"), Buffer.from("added")];
    const batch = createWriteBatch();
    for (const name of [key, gone]) batch.put("lock", name, Buffer.from("L"));
    await locks.recover(engine, async () => {
      await engine.write(batch, { sync: true });
      locks.delete(gone);
      locks.add(added);
    });
    assert.deepEqual(locks.list(10), [key, added]);
  }));
