// Writes every kind of file that passes between versions of RocksDB, and reads them in another process.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Cursor } from "../cursor.ts";
import { open } from "../database.ts";
import type { OpenOptions } from "../options.ts";
import { encodeSst, openSst, SstRows } from "../sst.ts";
import { bytes, families, numbered, openIn, put, removeRange, rest, write } from "./world.ts";

const options: Partial<OpenOptions> = { familyOptions: { write: { hasVersions: true } } };
const everything = { lower: Buffer.alloc(0), upper: null, reverse: false, snapshot: null };
/** The keys are long enough to have a prefix for the Bloom filters. */
const rows = Array.from({ length: 2_000 }, (_, index) => ({
  key: `${numbered(index)}-key-version`,
  value: `value ${index}`,
}));

export async function writeFiles(directory: string): Promise<void> {
  const database = await openIn(directory, options);
  await write(database, ...rows.map(({ key, value }) => put(key, value, 2)), put("x", "gone", 2));
  await database.flush();
  await write(database, removeRange("x", "y", 2));
  await database.flush();
  await write(database, put("logged", "only in the WAL", 1));

  const snapshot = database.snapshot();
  const source = { lower: bytes("a"), upper: bytes("z"), snapshot };
  const table = { path: join(directory, "region.sst"), fileBytesMax: 2 ** 30 };
  await database.exportTable("write", source, table);
  snapshot.release();
  await database.close();

  const backup = new SstRows();
  for (const { key, value } of rows) backup.add(bytes(key), bytes(value));
  const file = await encodeSst(backup, { type: "zstd", level: 0 }, { directory });
  await writeFile(join(directory, "backup.sst"), file);
}

/** Returns whether each kind of file has exactly the rows that were written. */
export async function readFiles(directory: string): Promise<Record<string, boolean>> {
  const expected = rows.map(({ key, value }) => `${key}=${value}`).join();
  const isComplete = async (cursor: Cursor) => (await rest(cursor)).join() === expected;

  const kept = await openIn(directory, options);
  const database = await isComplete(kept.iterate("write", everything));
  const log = `${await kept.get("lock", bytes("logged"), null)}` === "only in the WAL";
  await kept.close();

  const path = join(directory, "other");
  const other = await open({ path, families, createIfMissing: true, ...options });
  // Over an older row, the file needs a sequence number.
  await write(other, put(rows[0]?.key ?? "", "older", 2));
  await other.ingest("write", [join(directory, "region.sst")]);
  const region = await isComplete(other.iterate("write", everything));
  const prefix = `${numbered(7)}-key-`;
  const found = await other.first(
    "write",
    { lower: bytes(prefix), upper: bytes(`${prefix}z`) },
    null,
  );
  await other.close();

  const file = await openSst(await readFile(join(directory, "backup.sst")), { directory });
  const backup = await isComplete(file.iterate(everything.lower));
  await file.close();
  return { database, log, region, filter: `${found?.value}` === "value 7", backup };
}
