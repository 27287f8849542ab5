// Counts what code asks of the store, for tests and benchmarks whose figures must not depend on time.

import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import { overriding } from "../../blobs/overriding.ts";

export interface StoreCounts {
  /** The calls that read. */
  reads: number;
  /** The keys that were read by name. */
  gets: number;
  scans: number;
  /** The entries that scans returned. */
  rows: number;
  /** The entries that the store counted without returning them, at a few million per second. */
  counted: number;
  writes: number;
  commits: number;
}

export function noCounts(): StoreCounts {
  return { reads: 0, gets: 0, scans: 0, rows: 0, counted: 0, writes: 0, commits: 0 };
}

/** `countsNow` returns where to count the current call, or undefined to leave it out. */
export function countingStore<Counted extends Store>(
  store: Counted,
  countsNow: () => StoreCounts | undefined,
): Counted {
  function add(name: keyof StoreCounts, amount: number): void {
    const counts = countsNow();
    if (counts !== undefined) counts[name] += amount;
  }
  function get<T>(keys: number, reading: T): T {
    add("reads", 1);
    add("gets", keys);
    return reading;
  }
  async function scan<T>(scanning: Promise<T>, rowsOf: (result: T) => number): Promise<T> {
    add("reads", 1);
    add("scans", 1);
    const result = await scanning;
    add("rows", rowsOf(result));
    return result;
  }
  const readsOf = (reader: Reader): Omit<Reader, "startTs"> => ({
    get: (key) => get(1, reader.get(key)),
    getMany: (keys) => get(keys.length, reader.getMany(keys)),
    scan: (...what) => scan(reader.scan(...what), (rows) => rows.length),
  });
  const snapshotOf = (reader: Snapshot): Snapshot =>
    overriding(reader, {
      ...readsOf(reader),
      scanLatin1: (...what) => scan(reader.scanLatin1(...what), ({ keys }) => keys.length),
      scanJoined: (...what) => scan(reader.scanJoined(...what), ({ count }) => count),
      async count(...what) {
        const page = await scan(reader.count(...what), ({ keys }) => keys.length);
        add("counted", page.total);
        return page;
      },
    });
  const members: Pick<Store, "snapshot" | "transact"> = {
    snapshot: (...what) => store.snapshot(...what).then(snapshotOf),
    async transact(body) {
      const outcome = await store.transact((inner) =>
        body(
          overriding(inner, {
            ...readsOf(inner),
            put(key, value) {
              add("writes", 1);
              inner.put(key, value);
            },
            delete(key) {
              add("writes", 1);
              inner.delete(key);
            },
          }),
        ),
      );
      if (outcome.type === "committed" && outcome.commitTs !== null) add("commits", 1);
      return outcome;
    },
  };
  return overriding(store, members as Partial<Counted>);
}
