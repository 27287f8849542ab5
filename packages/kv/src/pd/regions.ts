// PD's map from keys to regions. Each write persists one consistent state, which covers all keys.

import { IoError } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import {
  isSameEpoch,
  type Leading,
  noStats,
  type Peer,
  type Region,
  type RegionId,
  RegionMap,
  RegionReports,
  type RegionStats,
  type ReportedRegion,
  type SmallSize,
  type StoreId,
  standaloneLeading,
} from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import * as metapb from "../proto/metapb.ts";
import { readMessages, regionPrefix, writeMessages } from "./records.ts";
import { fromRegionMessage, toRegionMessage } from "./region-message.ts";

/** The limit of reported regions that wait for the other parts of their split. */
const waitingMax = 10_000;

/** Covers the key space until the first report. Every real region has a newer epoch. */
const placeholder: Region = {
  id: 0,
  startKey: Buffer.alloc(0),
  endKey: null,
  epoch: { confVersion: 0, version: 0 },
  peers: [],
};

export class Regions {
  readonly #engine: Engine;
  readonly #map: RegionMap;
  readonly #reports: RegionReports;
  readonly #mutex = new Mutex();
  /** Not persisted: region heartbeats restore it soon after a restart. */
  readonly #leaders = new Map<RegionId, Leading & { readonly store: StoreId }>();
  /** The regions as last persisted. */
  #written: ReadonlyMap<RegionId, Region>;

  constructor(engine: Engine, map: RegionMap) {
    this.#engine = engine;
    this.#map = map;
    this.#reports = new RegionReports(map, waitingMax);
    this.#written = this.#known();
  }

  /** True once the first region exists. */
  get isBootstrapped(): boolean {
    return this.#map.byId(placeholder.id) === null;
  }

  byId(id: RegionId): Region | null {
    return this.#map.byId(id);
  }

  /** `key` and the boundaries of all returned regions are region keys. */
  byKey(key: Uint8Array): Region {
    return this.#map.byKey(key);
  }

  previous(key: Uint8Array): Region | null {
    return this.#map.previous(key);
  }

  /** See `RegionMap.scan`. A null `limit` means no limit. */
  scan(start: Uint8Array, end: Uint8Array | null, limit: number | null): readonly Region[] {
    return this.#map.scan(start, end, limit ?? this.#map.size);
  }

  /** Returns the last reported leader or, until there is a report, any voter. */
  leaderOf({ id, peers }: Region): Peer | null {
    const leader = this.#leaders.get(id)?.store;
    const known = peers.find(({ storeId }) => storeId === leader);
    return known ?? peers.find(({ role }) => role === "voter") ?? null;
  }

  /** Returns null if no leader has reported the region since PD started. */
  reportedRegion(region: Region): ReportedRegion | null {
    const reported = this.#leaders.get(region.id);
    return reported === undefined
      ? null
      : { region, leader: reported.store, pending: reported.pending };
  }

  /** Returns the region that has the keys just before this region key. */
  before(key: Uint8Array): Region | null {
    const region = this.byKey(key);
    return Buffer.compare(region.startKey, key) < 0 ? region : this.previous(key);
  }

  /** Returns the last reported size, or undefined if the region is not known to be small. */
  smallSizeOf({ id }: Region): SmallSize | undefined {
    return this.#leaders.get(id)?.size;
  }

  /** Returns the last reported figures. A store of an older release reports only a small size. */
  statsOf({ id }: Region): RegionStats {
    const { size, stats } = this.#leaders.get(id) ?? {};
    return stats ?? (size === undefined ? noStats : { ...noStats, ...size });
  }

  /** Bootstraps the cluster with its first region. Returns false if another region did so. */
  async begin(region: Region, leader: StoreId): Promise<boolean> {
    if (this.isBootstrapped) return this.byId(region.id) !== null;
    await this.report([region], leader);
    return true;
  }

  /** Records regions. Clients see them immediately; resolves when they are persisted. */
  report(
    regions: readonly Region[],
    leader: StoreId,
    { pending, size, stats, term }: Leading = standaloneLeading,
  ): Promise<void> {
    for (const { id, peers } of regions) {
      // Ignore the leader of an older term, which may still report just after PD has started.
      if (term < (this.#leaders.get(id)?.term ?? 0)) continue;
      const own = pending.filter((peer) => peers.some((each) => each.id === peer));
      this.#leaders.set(id, { store: leader, term, pending: own, size, stats });
    }
    // Most reports only bring new figures, and need no write.
    if (stats !== undefined && regions.every((region) => this.#isWritten(region)))
      return Promise.resolve();
    // The parts of a split usually arrive together and can replace their parent directly.
    if (!this.#map.replace(regions).ok) {
      for (const region of regions) this.#reports.report(region);
    }
    return this.#mutex.run(() => this.#save());
  }

  #isWritten({ epoch, id }: Region): boolean {
    const written = this.#written.get(id);
    return written !== undefined && written === this.byId(id) && isSameEpoch(written.epoch, epoch);
  }

  async #save(): Promise<void> {
    const known = this.#known();
    const put = [...known.values()].filter((region) => this.#written.get(region.id) !== region);
    const deleted = [...this.#written.keys()].filter((id) => !known.has(id));
    await writeMessages(this.#engine, regionPrefix, metapb.Region, {
      put: put.map(toRegionMessage),
      deleted: deleted.map(BigInt),
    });
    this.#written = known;
    for (const id of deleted) this.#leaders.delete(id);
  }

  #known(): ReadonlyMap<RegionId, Region> {
    const regions = this.#map.scan(placeholder.startKey, null, this.#map.size);
    return new Map(
      regions.filter(({ id }) => id !== placeholder.id).map((region) => [region.id, region]),
    );
  }
}

/** Fails with `corrupt` if the stored regions do not cover all keys. */
export async function openRegions(engine: Engine): Promise<Regions> {
  const messages = await readMessages(engine, regionPrefix, metapb.Region);
  const map = new RegionMap(placeholder);
  if (messages.length > 0 && !map.replace(messages.map(fromRegionMessage)).ok) {
    throw new IoError("corrupt", "the stored regions do not cover all keys");
  }
  return new Regions(engine, map);
}
