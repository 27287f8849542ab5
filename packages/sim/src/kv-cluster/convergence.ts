// Checks the state that a cluster must reach after faults and clients have stopped: each key is in
// one region, each region has exactly its peers, their rows are equal, and no store has other
// rows.

import {
  type DataRange,
  GcScan,
  HeldRegions,
  type Region,
  regionRange,
  type StoreId,
  type Timestamp,
} from "@sampan/kv/core";
import type { Engine, Family } from "@sampan/kv/engine";
import { readRegions } from "@sampan/kv/store";

export interface Converging {
  /** The data of the stores that stay in the cluster. */
  readonly engines: ReadonlyMap<StoreId, Engine>;
  /** The number of voters per region, or null if placement rules decide. */
  readonly replicas: number | null;
  /** Each store collects the versions below this timestamp on its own schedule. */
  readonly safePoint: Timestamp;
}

interface Copies {
  readonly region: Region;
  readonly stores: StoreId[];
}

/** Maps column family and key to the value, all in Latin-1. */
type Rows = ReadonlyMap<string, string>;

const dataFamilies: readonly Family[] = ["default", "lock", "write"];

/** Returns the first violation, or null if the cluster has converged. */
export async function findDivergence(cluster: Converging): Promise<string | null> {
  const copies = new Map<string, Copies>();
  for (const [store, engine] of cluster.engines) {
    for (const region of await readRegions(engine)) {
      if (region.mergingInto !== undefined) return `${nameOf(region)} is frozen on store ${store}`;
      const stores = copies.get(nameOf(region))?.stores ?? [];
      copies.set(nameOf(region), { region, stores: [...stores, store] });
    }
  }
  const all = [...copies.values()];
  return (
    findMisplaced(all, cluster.replicas) ??
    (await findUnequal(all, cluster)) ??
    (await findStrayRows(all, cluster))
  );
}

function nameOf({ epoch, id }: Region): string {
  return `region ${id} (version ${epoch.version}, configuration ${epoch.confVersion})`;
}

function findMisplaced(all: readonly Copies[], replicas: number | null): string | null {
  for (const { region, stores } of all) {
    const { peers } = region;
    const roles = replicas === null ? ["voter", "learner"] : ["voter"];
    const hasAllPeers = peers.every(
      ({ role, storeId }) => roles.includes(role) && stores.includes(storeId),
    );
    const count = replicas ?? peers.length;
    if (hasAllPeers && peers.length === count && stores.length === count) continue;
    const wanted = peers.map(({ role, storeId }) => `${role} on ${storeId}`).join(", ");
    return `${nameOf(region)} has ${wanted}, and is on stores ${stores.join(", ")}`;
  }
  const held = new HeldRegions();
  held.put(all.map(({ region }) => region));
  return held.isWhole && held.size === all.length ? null : "the regions overlap or leave a gap";
}

async function findUnequal(all: readonly Copies[], cluster: Converging): Promise<string | null> {
  for (const { region, stores } of all) {
    let first: Rows | null = null;
    for (const [store, engine] of cluster.engines) {
      if (!stores.includes(store)) continue;
      const rows = await readRows(engine, regionRange(region), cluster.safePoint);
      first ??= rows;
      const key = lackingIn(rows, first) ?? lackingIn(first, rows);
      if (key === null) continue;
      return `${nameOf(region)}: stores ${stores[0]} and ${store} differ at ${JSON.stringify(key)}`;
    }
  }
  return null;
}

async function findStrayRows(all: readonly Copies[], cluster: Converging): Promise<string | null> {
  for (const [store, engine] of cluster.engines) {
    for (const { region } of all.filter(({ stores }) => !stores.includes(store))) {
      const rows = await readRows(engine, regionRange(region), 0n);
      if (rows.size > 0)
        return `store ${store} has ${rows.size} rows of ${nameOf(region)}, and no peer`;
    }
  }
  return null;
}

function lackingIn(rows: Rows, others: Rows): string | null {
  for (const [key, value] of others) if (rows.get(key) !== value) return key;
  return null;
}

/** Returns the rows that would remain after garbage collection up to the safe point. */
async function readRows(engine: Engine, range: DataRange, safePoint: Timestamp): Promise<Rows> {
  const rows = new Map<string, string>();
  const garbage = new GcScan(safePoint);
  for (const family of dataFamilies) {
    const found = engine.iterate(family, { ...range, reverse: false, snapshot: null });
    while (await found.next()) {
      const { key, value } = found;
      rows.set(`${family} ${key.toString("latin1")}`, value.toString("latin1"));
      if (family === "write") garbage.step(key, value);
    }
    found.close();
  }
  garbage.end();
  for (const { family, key } of garbage.take()) {
    rows.delete(`${family} ${Buffer.from(key).toString("latin1")}`);
  }
  return rows;
}
