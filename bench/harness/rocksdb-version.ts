// Finds the version of the RocksDB that this process and its children load.

import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open } from "@sampan/rocksdb";

/** RocksDB's C API has no call for its version, but a new database records it. */
export async function rocksdbVersion(): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), "sampan-rocksdb-version-"));
  try {
    const database = await open({ path, families: ["default"], createIfMissing: true });
    await database.close();
    const name = (await readdir(path)).find((each) => each.startsWith("OPTIONS-")) ?? "OPTIONS";
    const version = /rocksdb_version=(\S+)/.exec(await readFile(join(path, name), "utf8"))?.[1];
    if (version === undefined) throw new Error(`RocksDB's ${name} file has no version`);
    return version;
  } finally {
    await rm(path, { recursive: true });
  }
}
