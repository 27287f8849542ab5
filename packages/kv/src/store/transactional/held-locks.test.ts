import assert from "node:assert/strict";
import { test } from "node:test";
import type { Random } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { type DataRange, dataKey, dataRange, encodeLock, newLock } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { withWrites } from "../../engine/with-writes.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { HeldLocks } from "./held-locks.ts";
import { nameOf } from "./sorted-names.ts";
import { walkStoredLocks } from "./stored-locks.ts";

/** About 1,600 of the tests' keys. */
const bytesMax = 128 * 1024;
const record = encodeLock(newLock({ type: "put", primary: Buffer.of(1), startTs: 1n, ttlMs: 1n }));
const all = dataRange(Buffer.alloc(0), null);

const rowOf = (table: string, row: number) => `${table}/${`${row}`.padStart(7, "0")}`;
const rowsOf = (table: string, count: number) =>
  Array.from({ length: count }, (_, row) => rowOf(table, row));
const keyOf = (row: string) => dataKey(Buffer.from(row));
const rangeOf = (table: string) => dataRange(Buffer.from(`${table}/`), Buffer.from(`${table}0`));

interface Parts {
  readonly engine: Engine;
  readonly locks: HeldLocks;
  readonly random: Random;
  readonly write: (type: "put" | "delete", rows: readonly string[]) => Promise<void>;
  /** `meanwhile` runs during the recovery of each range. */
  readonly recover: (meanwhile?: () => Promise<void>) => Promise<void>;
  /** Returns the locked rows, and how many iterators finding them took. */
  readonly walk: (range: DataRange) => Promise<{ rows: string[]; scans: number }>;
}

async function withLocks(body: (parts: Parts) => Promise<void>, seed = 1): Promise<void> {
  const world = createSimulatedWorld(seed);
  const { clock, random } = world.env;
  const engine = createMemoryEngine(world.env, {});
  const locks = new HeldLocks(bytesMax);
  const write: Parts["write"] = async (type, rows) => {
    const batch = createWriteBatch();
    for (const key of rows.map(keyOf)) {
      if (type === "delete") batch.delete("lock", key);
      else {
        batch.put("lock", key, record);
        locks.add(nameOf(key));
      }
    }
    await engine.write(batch, { sync: true });
    if (type === "delete") for (const row of rows) locks.delete(nameOf(keyOf(row)));
  };
  const recover: Parts["recover"] = (flushWrites = async () => undefined) =>
    locks.recover({ engine, clock, flushWrites }, new AbortController().signal);
  const walk: Parts["walk"] = async (range) => {
    const found = { rows: [] as string[], scans: 0 };
    const iterate: Engine["iterate"] = (family, options) => {
      found.scans += 1;
      return engine.iterate(family, options);
    };
    const source = { engine: { ...withWrites(engine, engine.write), iterate }, clock, locks };
    await walkStoredLocks(source, { ...range, snapshot: null }, ({ key }) => {
      found.rows.push(String(key));
      return true;
    });
    return found;
  };
  await world.drive(
    locks.read(engine).then(() => body({ engine, locks, random, write, recover, walk })),
  );
}

const namesOf = (rows: readonly string[]) => rows.map((row) => nameOf(keyOf(row)));

test("until the disk has been read, every key may have a lock", () => {
  const locks = new HeldLocks();
  assert.equal(locks.mayHave(keyOf("k")), true);
  assert.equal(locks.areNone, false);
});

test("the list of a range is in byte order, and later changes leave it alone", () =>
  withLocks(async ({ locks, write }) => {
    await write("put", [...rowsOf("a", 600), "b/é", "b/a", "b/z", ...rowsOf("c", 600)]);
    assert.deepEqual(locks.listWithin(rangeOf("b"))?.flat(), namesOf(["b/a", "b/z", "b/é"]));
    const [a, c] = [locks.listWithin(rangeOf("a")), locks.listWithin(rangeOf("c"))];
    await write("put", [`${rowOf("a", 200)}+`]);
    await write("delete", rowsOf("a", 600));
    locks.deleteRange(nameOf(all.lower), nameOf(all.upper));
    assert.deepEqual(a?.flat(), namesOf(rowsOf("a", 600)));
    assert.deepEqual(c?.flat(), namesOf(rowsOf("c", 600)));
  }));

test("beyond the memory limit only the crowded tables degrade, also after a restart", () =>
  withLocks(async ({ engine, locks, walk, write }) => {
    const rows = [...rowsOf("a", 4_000), "b/1", ...rowsOf("d", 4_000)];
    await write("put", rows);
    const restarted = new HeldLocks(bytesMax);
    await restarted.read(engine);
    for (const each of [locks, restarted]) {
      assert.equal(each.listWithin(rangeOf("a")), null);
      assert.deepEqual(each.listWithin(rangeOf("b")), [namesOf(["b/1"])]);
      assert.deepEqual(each.listWithin(rangeOf("c")), []);
      assert.ok(rows.every((row) => each.mayHave(keyOf(row))));
    }
    assert.deepEqual((await walk(all)).rows, rows);
    assert.deepEqual(await walk(rangeOf("b")), { rows: ["b/1"], scans: 0 });
  }));

test("a table recovers when its locks go, while another stays crowded", () =>
  withLocks(async ({ locks, recover, walk, write }) => {
    await write("put", [...rowsOf("a", 4_000), ...rowsOf("b", 4_000)]);
    await write("delete", rowsOf("a", 4_000).slice(1));
    await recover();
    assert.deepEqual(await walk(rangeOf("a")), { rows: [rowOf("a", 0)], scans: 0 });
    assert.equal(locks.listWithin(rangeOf("b")), null);
  }));

test("a crowded range recovers after a range deletion", () =>
  withLocks(async ({ engine, locks, recover, write }) => {
    await write("put", rowsOf("a", 4_000));
    const batch = createWriteBatch();
    batch.deleteRange("lock", all.lower, all.upper);
    await engine.write(batch, { sync: true });
    locks.deleteRange(nameOf(all.lower), nameOf(all.upper));
    await recover();
    assert.equal(locks.areNone, true);
  }));

test("the number of crowded ranges is limited, and the joined ones spare other tables", () => {
  const locks = new HeldLocks(bytesMax);
  return withLocks(async ({ engine }) => {
    await locks.read(engine);
    for (const table of ["a", "c"]) for (const row of rowsOf(table, 75_000)) locks.add(`z${row}`);
    const { spans } = locks.spansWithin(all, Number.POSITIVE_INFINITY);
    assert.equal(spans.filter((span) => !Array.isArray(span)).length, 1_024);
    assert.deepEqual(locks.listWithin(rangeOf("b")), []);
  });
});

test("no lock is missed or left over, whatever changes during a recovery", async () => {
  for (let seed = 1; seed <= 3; seed += 1) {
    await withLocks(async ({ locks, random, recover, walk, write }) => {
      const locked = new Set<string>();
      const change = async (countMax: number) => {
        const [start, step] = [random.int(3_000), 1 + random.int(5)];
        const rows = Array.from({ length: random.int(countMax) }, (_, at) =>
          rowOf("a", start + step * at),
        );
        const type = random.int(3) === 0 ? "delete" : "put";
        for (const row of rows) locked[type === "put" ? "add" : "delete"](row);
        await write(type, rows);
      };
      for (let round = 0; round < 8; round += 1) {
        await change(2_000);
        await recover(() => change(100));
        assert.deepEqual((await walk(all)).rows, [...locked].sort());
      }
      await write("delete", [...locked]);
      await recover();
      assert.equal(locks.areNone, true);
    }, seed);
  }
});
