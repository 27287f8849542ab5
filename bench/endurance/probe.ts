// Preloaded into each server. It answers the parent's messages.

import { dlopen } from "node:ffi";
import { setTimeout as sleep } from "node:timers/promises";
import { BroadcastChannel, isMainThread } from "node:worker_threads";

/** Memory in use after a collection. */
export interface Memory {
  /** The main thread's JavaScript heap. */
  readonly heapBytes: number;
  /** The contents of the main thread's buffers. */
  readonly bufferBytes: number;
  /** What malloc has handed out, without those buffers and `rocksBytes`. */
  readonly nativeBytes: number;
  /** RocksDB's block caches and unflushed memtables, which it keeps within their configured sizes. */
  readonly rocksBytes: number;
  readonly rssBytes: number;
}

/** Only "measure" has an answer. */
export type Message = "measure" | { readonly leakBytes: number };

/** The part of the RocksDB addon that the probe uses. */
interface Rocks {
  open(options: { families: unknown[] }, createError: unknown): Promise<object>;
  close(database: object): Promise<void>;
  property(database: object, family: number, name: string): Promise<string | null>;
  flush(database: object): Promise<void>;
}

interface Allocator {
  allocated_bytes(): bigint;
  malloc_trim(keptBytes: bigint): number;
}

/** Buffer pools and HTTP servers let go of what has been idle for up to six seconds. */
const quietMs = 7_000;

let rocks: Rocks | undefined;
/** The number of column families of each open database. */
const databases = new Map<object, number>();
const leaked: unknown[] = [];
/** An idle worker thread never collects its garbage, which would count as native memory. */
const collections = new BroadcastChannel("endurance-collections");
collections.unref();

if (isMainThread) {
  const { functions } = dlopen(process.env["ENDURANCE_LIBRARY"] ?? "", {
    allocated_bytes: { arguments: [], return: "uint64" },
    malloc: { arguments: ["uint64"], return: "pointer" },
    malloc_trim: { arguments: ["uint64"], return: "int32" },
  });
  watchDatabases();
  process.on("message", async (message: Message) => {
    if (message === "measure") {
      process.send?.(await measure(functions));
    } else {
      leaked.push(new Array(Math.round(message.leakBytes / 8)).fill(0));
      functions.malloc(BigInt(message.leakBytes));
    }
  });
  process.on("disconnect", () => process.exit(1));
  process.channel?.unref();
} else {
  collections.onmessage = collect;
}

function watchDatabases(): void {
  const load = process.dlopen;
  process.dlopen = (addon: { exports?: Rocks }, ...rest) => {
    load(addon, ...rest);
    if (addon.exports?.property === undefined) return;
    rocks = addon.exports;
    const { open, close } = rocks;
    rocks.open = async (options, createError) => {
      const database = await open(options, createError);
      databases.set(database, options.families.length);
      return database;
    };
    rocks.close = (database) => {
      databases.delete(database);
      return close(database);
    };
  };
}

async function measure(allocator: Allocator): Promise<Memory> {
  // A flush starts a new WAL file. The buffer of the old one has grown by up to a megabyte.
  await Promise.all([...databases.keys()].map((database) => rocks?.flush(database)));
  collections.postMessage(null);
  await sleep(quietMs);
  const rocksBytes = await readRocksBytes();
  collect();
  // glibc keeps free pages, and a server returns them only after 32 MiB of growth, if at all.
  allocator.malloc_trim(0n);
  const { heapUsed, arrayBuffers, rss } = process.memoryUsage();
  return {
    heapBytes: heapUsed,
    bufferBytes: arrayBuffers,
    nativeBytes: Number(allocator.allocated_bytes()) - arrayBuffers - rocksBytes,
    rocksBytes,
    rssBytes: rss,
  };
}

function collect(): void {
  // The second collection waits until the buffers that the first found dead have been freed.
  globalThis.gc?.();
  globalThis.gc?.();
}

/** Leaves out flushed memtables, so that one which a leaked iterator holds counts as a leak. */
async function readRocksBytes(): Promise<number> {
  const reads = [...databases].flatMap(([database, families]) => [
    rocks?.property(database, 0, "rocksdb.block-cache-usage"),
    ...Array.from({ length: families }, (_, family) =>
      rocks?.property(database, family, "rocksdb.cur-size-all-mem-tables"),
    ),
  ]);
  return (await Promise.all(reads)).reduce((sum, bytes) => sum + Number(bytes), 0);
}
