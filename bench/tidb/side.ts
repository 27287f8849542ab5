// One side of the TiDB benchmark: a TiDB server with its store, and the tables that workloads load into it.

import { mkdirSync } from "node:fs";
import { connect, type Session } from "#clients/tidb/sql";
import type { StandaloneNode } from "../contenders/sampan-kv.ts";
import { startTidb, type Tidb } from "../contenders/tidb.ts";
import { prepare, type Table } from "./sysbench.ts";

export interface Side {
  readonly name: string;
  readonly tidb: Tidb;
  /** Null for unistore. */
  readonly store: StandaloneNode | null;
  readonly session: Session;
  /** Creates and fills the table, unless it exists. */
  table(database: "oltp" | "large", rows: number): Promise<Table>;
  /** May be called more than once. */
  stop(): Promise<void>;
}

/** Measurements by unit. */
export type Figures = Readonly<Record<string, number>>;

/** Starts a store with its data below `directory`. */
export type StartStore = (directory: string) => Promise<StandaloneNode>;

/** `startStore` is null for unistore. */
export async function openSide(
  name: string,
  directory: string,
  startStore: StartStore | null,
): Promise<Side> {
  const stops: (() => Promise<void>)[] = [];
  const stop = async (): Promise<void> => {
    for (const each of stops.splice(0).reverse()) await each();
  };
  try {
    mkdirSync(directory);
    const store = startStore && (await startStore(directory));
    if (store !== null) stops.push(store.stop);
    const tidb = await startTidb(directory, store && new URL(store.url).host);
    stops.push(tidb.stop);
    const session = await connect(tidb.sqlPort);
    stops.push(session.close);
    // Otherwise TiDB would analyze a table that has changed, during a measurement.
    await session.rows("SET GLOBAL tidb_enable_auto_analyze = OFF");
    const loaded = new Set<string>();
    const table: Side["table"] = async (database, rows) => {
      const asked = { sqlPort: tidb.sqlPort, database, rows };
      if (loaded.has(database)) return asked;
      await session.rows(`CREATE DATABASE ${database}`);
      await prepare(asked, { isIndexed: database === "oltp" });
      await session.rows(`ANALYZE TABLE ${database}.sbtest1 ALL COLUMNS`);
      loaded.add(database);
      console.error(`${name}: loaded ${rows.toLocaleString("en")} rows`);
      return asked;
    };
    return { name, tidb, store, session, table, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

export function storeOf({ name, store }: Side): StandaloneNode {
  if (store === null) throw new Error(`${name} has no separate store`);
  return store;
}
