import assert from "node:assert/strict";
import { test } from "node:test";
import { borrowSnapshot } from "./borrow.ts";
import type { Database } from "./database.ts";
import { startBorrower } from "./testing/borrower.ts";
import { runScenario } from "./testing/processes.ts";
import {
  bytes,
  numbered,
  put,
  untilNoSnapshots,
  withColdDatabase,
  withDatabase,
  withDirectory,
  write,
} from "./testing/world.ts";

const keys = Array.from({ length: 3000 }, (_, index) => numbered(index));
const rows = keys.map((key) => put(key, "old"));
const closed = { code: "closed" };

const snapshotsOf = (database: Database) => database.property("rocksdb.num-snapshots");

test("a worker reads a shared snapshot from the disk, after its owner has released it", () =>
  withColdDatabase(rows, async (database) => {
    const snapshot = database.snapshot();
    const { worker, ended } = await startBorrower(snapshot.share(), "reads when told");
    snapshot.release();
    await write(database, put(numbered(7), "new"), put("new", "new"));
    assert.equal(await snapshotsOf(database), "1");
    worker.postMessage("read");
    const [, read] = await ended;
    assert.deepEqual(read, { rows: keys.map((key) => `${key}=old`), values: ["old", "old", null] });
    await untilNoSnapshots(database);
  }));

test("a token that is made up, released or of a closed database is an error", () =>
  withDatabase(async (database) => {
    const [released, kept] = [database.snapshot(), database.snapshot()];
    const [stale, token] = [released.share(), kept.share()];
    const borrowed = await borrowSnapshot(stale);
    released.release();
    assert.throws(() => released.share(), { code: "invalid" });
    for (const wrong of [stale, token + 1, 0, -1, 1.5, Number.NaN, 2 ** 70, `${token}`, null]) {
      await assert.rejects(borrowSnapshot(wrong as number), closed);
    }
    assert.equal(await borrowed.database.get("default", bytes("a"), borrowed.snapshot), null);
    await database.close();
    await assert.rejects(borrowSnapshot(token), closed);
    assert.throws(() => kept.share(), closed);
    assert.throws(() => borrowed.database.get("default", bytes("a"), borrowed.snapshot), closed);
    borrowed.snapshot.release();
  }));

test("a promised page is in the borrower's memory only if it keeps that for the read", () =>
  withDatabase(async (owner) => {
    const shared = owner.snapshot();
    const { database, snapshot } = await borrowSnapshot(shared.share());
    const memory = Buffer.alloc(8192);
    const how = { reverse: false, keysOnly: false, withCommitTs: false, isBackground: true };
    const read = { ...how, readTs: 1n, ranges: [bytes("a"), bytes("b")], entriesMax: 9 };
    for (const keepsMemory of [false, true]) {
      const page = await database.readVisible({ ...read, keepsMemory }, snapshot, memory);
      assert.deepEqual([page.rangesDone, page.bytes.buffer === memory.buffer], [2, keepsMemory]);
    }
    shared.release();
  }));

test("a thread borrows from several databases in turn", () =>
  withDatabase((first) =>
    withDatabase(async (second) => {
      await write(first, put("name", "first"));
      await write(second, put("name", "second"));
      const names = [];
      for (const owner of [first, second, first]) {
        const shared = owner.snapshot();
        const { database, snapshot } = await borrowSnapshot(shared.share());
        names.push(`${await database.get("default", bytes("name"), snapshot)}`);
        snapshot.release();
        shared.release();
        assert.equal(await snapshotsOf(owner), "0");
      }
      assert.deepEqual(names, ["first", "second", "first"]);
    }),
  ));

test("a close fails the reads of workers, and waits for no worker's JavaScript", () =>
  withColdDatabase(rows, async (database) => {
    const snapshot = database.snapshot();
    const [scanning, spinning] = await Promise.all([
      startBorrower(snapshot.share(), "scans until it fails"),
      startBorrower(snapshot.share(), "spins"),
    ]);
    await database.close();
    await spinning.worker.terminate();
    assert.deepEqual(await scanning.ended, ["scanning", "closed"]);
    snapshot.release();
  }));

for (const behaviour of ["spins", "exits", "throws", "runs out of memory"] as const) {
  test(`a worker that ${behaviour} with reads in flight leaves no snapshot when it ends`, () =>
    withColdDatabase(rows, async (database) => {
      const snapshot = database.snapshot({ fillCache: false });
      const { worker, ended } = await startBorrower(snapshot.share(), behaviour);
      snapshot.release();
      if (behaviour === "spins") await worker.terminate();
      assert.deepEqual(await ended, ["reading"]);
      await untilNoSnapshots(database);
    }));
}

for (const [scenario, code] of [
  ["exit while workers read", 7],
  ["throw while workers read", 1],
  ["end a worker whose snapshot is borrowed", 0],
] as const) {
  test(`a process may ${scenario}`, () =>
    withDirectory(async (directory) => {
      const ended = await runScenario(scenario, directory);
      assert.deepEqual(
        [ended.signal, ended.code, ended.findings],
        [null, code, ["done"]],
        ended.errors,
      );
    }));
}

test("a borrowed database that is garbage-collected first delivers its reads", () =>
  withDirectory(async (directory) => {
    const ended = await runScenario("forget a borrowed database", directory, {
      execArgv: ["--expose-gc"],
    });
    assert.deepEqual([ended.code, ended.findings], [0, [[null]]], ended.errors);
  }));
