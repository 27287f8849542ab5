// Scenarios that run in a child process, because they end it or make its disk fail. Each prints its
// findings as one line of JSON, which the tests check.

import { once } from "node:events";
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { parentPort, Worker } from "node:worker_threads";
import { encodeBatch } from "../batch.ts";
import { borrowSnapshot } from "../borrow.ts";
import { type Database, open } from "../database.ts";
import type { OpenOptions } from "../options.ts";
import { type Borrower, startBorrower } from "./borrower.ts";
import { readFiles, writeFiles } from "./portable-files.ts";
import { families, numbered, openIn, put, rest, untilNoSnapshots } from "./world.ts";

const [name = "", directory = ""] = process.argv.slice(2);
const failingDisk = process.env["FAILING_DISK"] ?? "";
const print = (findings: unknown) => process.stdout.write(`${JSON.stringify(findings)}\n`);

const everything = { lower: Buffer.alloc(0), upper: null, reverse: false, snapshot: null };

function write(database: Database, index: number, sync: boolean, value = "1"): Promise<string> {
  const batch = encodeBatch([put(numbered(index), value)]);
  return database.write(batch, { sync }).then(
    () => "written",
    (error) => error.code,
  );
}

async function countRows(database: Database): Promise<number> {
  return (await rest(database.iterate("default", everything))).length;
}

/** Starts many writes without awaiting them. */
function scribble(database: Database): void {
  for (let index = 0; index < 1000; index++) void write(database, index, index % 10 === 0);
}

/** Writes, injects the disk failure, and reports which operations still work. */
async function failDisk(failure: string, sync: boolean): Promise<void> {
  const database = await openIn(directory, { bufferWal: process.env["BUFFER_WAL"] === "true" });
  const before = await write(database, 0, true);
  await writeFile(failingDisk, failure);
  // A small unsynced batch would go to memory only.
  const large = "1".repeat(20_000);
  const failing = await Promise.all([write(database, 1, sync, large), write(database, 2, sync)]);
  await rm(failingDisk);
  const later = await write(database, 3, true);
  const read = (await database.get("default", Buffer.from(numbered(0)), null))?.toString();
  await database.close();
  const again = await openIn(directory);
  const reopened = await write(again, 4, true);
  const kept = (await again.get("default", Buffer.from(numbered(0)), null))?.toString();
  await again.close();
  print({ before, failing, later, read, reopened, kept });
}

/** Returns a database whose rows are on disk and not yet cached. */
async function openFlushed(): Promise<Database> {
  const database = await openIn(directory);
  const rows = Array.from({ length: 3000 }, (_, index) => put(numbered(index), "1"));
  await database.write(encodeBatch(rows), { sync: false });
  await database.flush();
  return database;
}

async function lendToWorkers(): Promise<void> {
  const snapshot = (await openFlushed()).snapshot();
  for (const behaviour of ["scans until it fails", "spins"] as const) {
    await startBorrower(snapshot.share(), behaviour);
  }
  print("done");
}

/** Resolves once a read of the worker hangs. */
async function hangWorker(database: Database): Promise<Borrower> {
  const snapshot = database.snapshot();
  await writeFile(failingDisk, "1 read");
  const borrower = await startBorrower(snapshot.share(), "waits");
  snapshot.release();
  while (!existsSync(`${failingDisk}.hung`)) await setTimeout(5);
  return borrower;
}

/** Returns a promise of the write, or null if it was done at once. */
function writeSmall(database: Database, index: number, family = 0): Promise<void> | null {
  const { batches } = database.commits();
  const batch = encodeBatch([put(numbered(index), "1".repeat(2000), family)]);
  const written = database.write(batch, { sync: false });
  // The commit thread is woken only after this turn of the event loop.
  return database.commits().batches > batches ? null : written;
}

/** Fills many memtables and WAL files, while a write to the disk on this thread would abort. */
async function fillWatched(options: Partial<OpenOptions>): Promise<void> {
  const database = await openIn(directory, { ...options, bufferWal: true });
  writeFileSync(failingDisk, "1 watch");
  let atOnce = 0;
  for (let index = 0; index < 3000; index++) {
    const pending = writeSmall(database, index, index % 3 === 0 ? 1 : 0);
    if (pending === null) atOnce += 1;
    await pending;
  }
  await database.close();
  print({ someAtOnce: atOnce > 100 });
}

const scenarios: Record<string, () => Promise<void>> = {
  open: async () => {
    const outcome = await openIn(directory).then(
      (database) => database.close().then(() => "opened"),
      (error) => error.code,
    );
    print(outcome);
  },

  count: async () => {
    const database = await openIn(directory);
    print(await countRows(database));
    await database.close();
  },

  "end without close": async () => {
    const database = await openIn(directory);
    await write(database, 0, false);
    database.snapshot();
    const cursor = database.iterate("default", everything);
    await cursor.next();
    print("end");
  },

  "end with work in flight": async () => {
    const database = await openIn(directory);
    scribble(database);
    print("end");
  },

  "exit with work in flight": async () => {
    const database = await openIn(directory);
    scribble(database);
    for (let index = 0; index < 100; index++) {
      void database.getMany("default", [Buffer.from(numbered(index)), Buffer.alloc(70_000)], null);
    }
    void database.flush();
    process.exit(7);
  },

  "exit while closing": async () => {
    const database = await openIn(directory);
    scribble(database);
    void database.close();
    process.exit(7);
  },

  "exit while opening": async () => {
    void openIn(directory);
    process.exit(7);
  },

  "throw with work in flight": async () => {
    const database = await openIn(directory);
    scribble(database);
    throw new Error("uncaught");
  },

  "write until killed": async () => {
    const database = await openIn(directory);
    for (let index = 0; ; index++) {
      await write(database, index, true);
      print(index);
    }
  },

  "forget a database": async () => {
    const collect = globalThis.gc ?? (() => undefined);
    await (async () => {
      const forgotten = await openIn(directory);
      await write(forgotten, 0, false);
      const cursor = forgotten.iterate("default", everything);
      await cursor.next();
      forgotten.snapshot();
    })();
    // Finalizers run at the garbage collector's discretion, so yield to the event loop and retry.
    for (;;) {
      collect();
      await new Promise((resolve) => setImmediate(resolve));
      const again = await openIn(directory).catch(() => null);
      if (again === null) continue;
      print(await countRows(again));
      await again.close();
      return;
    }
  },

  "end a worker with work in flight": async () => {
    const outcomes = [];
    for (let round = 0; round < 3; round++) {
      const worker = new Worker(new URL(import.meta.url), { argv: ["in a worker", directory] });
      await new Promise((resolve) => worker.once("message", resolve));
      outcomes.push(await openIn(directory).catch((error) => error.code));
      await worker.terminate();
    }
    const database = await openIn(directory);
    print([...outcomes, await countRows(database)]);
    await database.close();
  },

  "in a worker": async () => {
    const database = await open({
      path: `${directory}/db`,
      families,
      createIfMissing: true,
    });
    await write(database, 0, false);
    const cursor = database.iterate("default", everything);
    await cursor.next();
    database.snapshot();
    parentPort?.postMessage("ready");
    for (;;) {
      const writes = Array.from({ length: 100 }, (_, index) => write(database, index, false));
      await Promise.all(writes);
    }
  },

  "exit while workers read": async () => {
    await lendToWorkers();
    process.exit(7);
  },

  "throw while workers read": async () => {
    await lendToWorkers();
    throw new Error("uncaught");
  },

  "end a worker whose snapshot is borrowed": async () => {
    const owner = new Worker(new URL(import.meta.url), { argv: ["lend from a worker", directory] });
    const [token] = await once(owner, "message");
    const { ended } = await startBorrower(token, "scans until it fails");
    await owner.terminate();
    if ((await ended).at(-1) === "closed") print("done");
  },

  "lend from a worker": async () => {
    const snapshot = (await openFlushed()).snapshot();
    parentPort?.postMessage(snapshot.share());
    setInterval(() => snapshot, 1000);
  },

  "forget a borrowed database": async () => {
    const database = await openFlushed();
    const shared = database.snapshot();
    const startRead = async () => {
      const borrowed = await borrowSnapshot(shared.share());
      return {
        read: borrowed.database.getMany("default", [Buffer.alloc(70_000)], borrowed.snapshot),
      };
    };
    const { read } = await startRead();
    // Another error factory replaces the borrowed database that this thread keeps.
    (await borrowSnapshot(shared.share(), (code) => new Error(code))).snapshot.release();
    globalThis.gc?.();
    print(await read);
    shared.release();
    globalThis.gc?.();
    await untilNoSnapshots(database);
    await database.close();
  },

  "end a worker whose reads hang": async () => {
    const database = await openFlushed();
    await (await hangWorker(database)).worker.terminate();
    await rm(failingDisk);
    await untilNoSnapshots(database);
    print(await countRows(database));
    await database.close();
  },

  "exit while a worker's reads hang": async () => {
    await hangWorker(await openFlushed());
    process.exit(7);
  },

  "a disk that hangs": async () => {
    const database = await openIn(directory, { bufferWal: true });
    await writeSmall(database, 0);
    // After the flush, this cursor is the last user of a memtable.
    const cursor = database.iterate("default", everything);
    await cursor.next();
    await database.flush();
    writeFileSync(failingDisk, "1 hang");
    let count = 1;
    let pending: Promise<void> | null = null;
    while (pending === null) pending = writeSmall(database, count++);
    while (!existsSync(`${failingDisk}.hung`)) await setTimeout(5);
    cursor.close();
    // The addon must have noticed the stall. The compaction then waits for it with RocksDB's mutex.
    await setTimeout(50);
    const key = Buffer.from(numbered(0));
    const compacted = database.compact("default", { lower: key, upper: key }, { rewrite: true });
    for (let round = 0; round < 20; round++) {
      await setTimeout(5);
      database.snapshot().release();
    }
    const later = writeSmall(database, count++);
    const value = database.get("default", key, null);
    const rows = countRows(database);
    rmSync(failingDisk);
    await Promise.all([pending, later, compacted, rows]);
    const read = (await value)?.length;
    print({ read, waited: later !== null, lost: count - (await countRows(database)) });
    await database.close();
  },

  "fill memtables": () => fillWatched({ writeBufferBytes: 1024 * 1024 }),
  "fill the WAL": () => fillWatched({ walBytesMax: 1024 * 1024 }),

  "write at once, and be killed when it is in the WAL": async () => {
    const database = await openIn(directory, { bufferWal: true });
    await writeSmall(database, 0);
    const path = `${directory}/db`;
    const isInWal = (name: string) => name.endsWith(".log") && statSync(`${path}/${name}`).size > 0;
    while (!readdirSync(path).some(isInWal)) await setTimeout(10);
    process.kill(process.pid, "SIGKILL");
  },

  "write files of every kind": () => writeFiles(directory),
  "read files of every kind": async () => void print(await readFiles(directory)),

  "no space for a write": () => failDisk("28 write", false),
  "no space for a synced write": () => failDisk("28 write", true),
  "a write that fails": () => failDisk("5 write", false),
  "a sync that fails": () => failDisk("5 sync", true),
};

await scenarios[name]?.();
