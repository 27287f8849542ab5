// Opens the embedded metadata store (data directory → RocksDB → store) and closes it in reverse
// order.

import { type Env, err, errorCode, errorMessage, ok, type Result } from "@sampan/env";
import { type EmbeddedStore, openEmbeddedStore } from "@sampan/kv/embedded";
import { openRocksEngine } from "@sampan/kv/engine/rocksdb";
import { Closers } from "../closers.ts";
import {
  type DataDirectory,
  type DataDirectoryOptions,
  openDataDirectory,
} from "../data-directory/data-directory.ts";
import { readClusterNote } from "./cluster-note.ts";
import type { RecordRows, Records } from "./records.ts";

export interface LocalStore extends Records {
  readonly store: EmbeddedStore;
}

export interface LocalStoreOptions {
  readonly data: DataDirectoryOptions;
  /** The size of RocksDB's block cache. */
  readonly cacheBytes: number;
  readonly memtableBytes?: number;
}

/** The error is one line for the operator. */
export async function openLocalStore(
  env: Env,
  options: LocalStoreOptions,
): Promise<Result<LocalStore, string>> {
  const closers = new Closers(env.log);
  const directory = await openDataDirectory(env.log, options.data);
  if (!directory.ok) return directory;
  closers.add("data directory", () => directory.value.release());
  try {
    const elsewhere = await readClusterNote(directory.value);
    if (elsewhere !== null) {
      await closers.close();
      return err(
        `the metadata of ${directory.value.path} is in ${elsewhere.place}; ` +
          `start with --store ${elsewhere.place}, or choose another directory with --data`,
      );
    }
    const { kv } = directory.value;
    const { cacheBytes, memtableBytes } = options;
    const engine = await openRocksEngine(env, { directory: kv, cacheBytes, memtableBytes });
    closers.add("engine", () => engine.close());
    const store = await openEmbeddedStore(env, { engine }, {});
    closers.add("store", () => store.close());
    return ok({
      directory: directory.value,
      store,
      // Only one process uses the embedded store, so a constant name is enough.
      instance: "local",
      sharedBy: null,
      clusterSources: null,
      checkpoint: (path) => engine.checkpoint(path),
      describe: () => describe(store),
      close: () => closers.close(),
    });
  } catch (error) {
    await closers.close();
    return err(explainStore(directory.value, error));
  }
}

function describe(store: EmbeddedStore): RecordRows {
  const stats = store.stats();
  return [
    ["accepts writes", stats.hasFailed ? "no: a write failed; restart the server" : "yes"],
    ["newest timestamp", describeTimestamp(store.newestTimestamp())],
    ["GC safe point", describeTimestamp(store.safePoint())],
    ["transactions open", String(stats.transactionsOpen)],
    ["snapshots open", String(stats.snapshotsOpen)],
    ["commits waiting for the disk", String(stats.commitsPending)],
    ["keys tracked for conflicts", String(stats.recentKeys)],
    ["keys with pessimistic locks", String(stats.hotKeys)],
  ];
}

/** The upper bits are milliseconds since the epoch, as in TiKV's TSO. */
function describeTimestamp(timestamp: bigint): string {
  if (timestamp === 0n) return "0";
  return `${timestamp} (${new Date(Number(timestamp >> 18n)).toISOString()})`;
}

/** Returns one line for the operator about why the store cannot be opened, with the remedy. */
export function explainStore({ path, kv }: DataDirectory, error: unknown): string {
  const said = errorMessage(error);
  switch (errorCode(error)) {
    case "locked":
      return `${path} is locked by another process, possibly in another container; stop it`;
    case "disk-full":
      return `${kv} is on a full disk; free some space, then start again`;
    case "corrupt":
      return (
        `the store in ${kv} is damaged (${said}); restore the data directory from a backup, ` +
        "or move kv/ away and run sampan store rebuild"
      );
    case "format-newer":
      return `the store in ${kv} was written by a newer sampan (${said}); start that version`;
    case "format-unknown":
      return (
        `the store in ${kv} is not a registry's store (${said}); if sampan kv adopt ${path} was ` +
        "interrupted, run it again"
      );
    default:
      return `the store in ${kv} cannot be opened: ${said}`;
  }
}
