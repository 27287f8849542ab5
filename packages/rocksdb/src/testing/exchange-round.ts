// One round of passing databases between two versions of RocksDB: checks what the earlier rounds left
// in SST files, the WAL and a checkpoint, adds more of each, and dies without closing anything.
//
//   node exchange-round.js FOLDER ROUND

import { equal } from "node:assert/strict";
import { writeSync } from "node:fs";
import { join } from "node:path";
import { loadNative } from "../native.ts";
import { type Change, type Database, encodeBatch, open } from "../rocksdb.ts";

const [folder = "", roundText] = process.argv.slice(2);
const round = Number(roundText);
const families = ["default", "write"];
const keyCount = 2000;
/** Enough flushes to start an automatic compaction. */
const batchesPerRound = 8;
const keyOf = (index: number) => Buffer.from(String(index).padStart(6, "0"));
/** Keeps the databases from being garbage-collected, and so closed. */
const opened: Database[] = [];

for (const compression of ["none", "snappy", "zlib", "lz4", "zstd"] as const) {
  const path = join(folder, compression);
  const options = { families, compression, createIfMissing: round === 0, fileBytes: 65_536 };
  const first = round * batchesPerRound;
  const last = first + batchesPerRound - 1;
  if (round > 0) await verify(await open({ ...options, path: `${path}-${round - 1}` }), first - 1);
  const database = await open({ ...options, path });
  opened.push(database);
  await verify(database, first);
  for (let batch = first; batch <= last; batch++) {
    // The checkpoint lacks the last batch, which stays in the WAL.
    if (batch === last) await database.checkpoint(`${path}-${round}`);
    const changes = database.families.flatMap(({ id }) => changesOf(batch, id));
    await database.write(encodeBatch(changes), { sync: true });
    if (batch < last) await database.flush();
    if (batch === first)
      await database.compact("default", { lower: keyOf(0), upper: keyOf(keyCount) });
  }
  equal(await database.property("rocksdb.background-errors"), "0");
}
writeSync(1, (await loadNative()).version());
process.kill(process.pid, "SIGKILL");

function changesOf(batch: number, family: number): Change[] {
  const from = (batch * 313) % keyCount;
  const points = Array.from({ length: 150 }, (_, index): Change => {
    const key = keyOf((batch * 101 + index * 13) % keyCount);
    const value = Buffer.from(`${family}/${batch}/${key} `.repeat(30));
    return index % 7 === 0 ? { type: "delete", family, key } : { type: "put", family, key, value };
  });
  return [...points, { type: "deleteRange", family, from: keyOf(from), to: keyOf(from + 40) }];
}

/** Compares every key with the result of the first `batches` batches. */
async function verify(database: Database, batches: number): Promise<void> {
  const keys = Array.from({ length: keyCount }, (_, index) => keyOf(index));
  const indexOf = (key: Uint8Array) => Number(String(key));
  for (const { name, id } of database.families) {
    const expected = new Array<string | undefined>(keyCount);
    for (const change of Array.from({ length: batches }, (_, batch) =>
      changesOf(batch, id),
    ).flat()) {
      if (change.type === "deleteRange")
        expected.fill(undefined, indexOf(change.from), indexOf(change.to));
      else expected[indexOf(change.key)] = change.type === "put" ? String(change.value) : undefined;
    }
    const values = await database.getMany(name, keys, null);
    for (const index of keys.keys()) equal(values[index]?.toString(), expected[index]);
  }
}
