// What a registry can measure of its embedded store or its database. A cluster's PD has its own history.

import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { type Env, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Series } from "@sampan/env/history";
import { type Store, StoreError } from "@sampan/kv/txn";
import { overriding } from "@sampan/registry/blobs/overriding";

const measureEveryMs = 60_000;

/** Returns a store that counts its transactions. Reads outside of transactions are not counted. */
export function countTransactions<Counted extends Store>({ clock }: Env, store: Counted) {
  let [transactions, errors, commits, commitSeconds] = [0, 0, 0, 0];
  const transact: Store["transact"] = async (body) => {
    let bodyEndMs = 0;
    try {
      const outcome = await store.transact(async (transaction) => {
        const value = await body(transaction);
        bodyEndMs = clock.monotonic();
        return value;
      });
      if (outcome.type !== "committed") errors += 1;
      else if (outcome.commitTs !== null) {
        commits += 1;
        commitSeconds += (clock.monotonic() - bodyEndMs) / 1000;
      }
      return outcome;
    } catch (error) {
      if (error instanceof StoreError || error instanceof IoError) errors += 1;
      throw error;
    } finally {
      transactions += 1;
    }
  };
  const series: Series[] = [
    { name: "transactions", unit: "per-second", kind: "counter", read: () => transactions },
    { name: "errors", unit: "per-second", kind: "counter", read: () => errors },
    {
      name: "commit_latency",
      unit: "seconds",
      kind: "mean",
      read: () => commitSeconds,
      count: () => commits,
    },
  ];
  return { store: overriding(store, { transact } as Partial<Counted>), series };
}

/** The space that the files of a RocksDB directory take. */
export function createSpaceSeries({ clock }: Env, directory: string) {
  let bytes: number | null = null;
  async function measure(): Promise<number> {
    let sum = 0;
    for (const name of await readdir(directory)) {
      // A compaction may have deleted the file. The size leaves out what RocksDB has preallocated.
      sum += (await stat(join(directory, name)).catch(() => null))?.size ?? 0;
    }
    return sum;
  }
  const run = async () => {
    bytes = await measure().catch(() => null);
  };
  const series: Series = { name: "space", unit: "bytes", kind: "gauge", read: () => bytes };
  return {
    series,
    run: (signal: AbortSignal) =>
      runPeriodically(clock, { intervalMs: measureEveryMs, run }, signal),
  };
}
