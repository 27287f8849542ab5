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
import { type RegionState, RegionTotals, type StoreTotals } from "./region-totals.ts";

/** `before` is null for a new region, and `after` is null for one that was merged away. */
export type RegionListener = (before: RegionState | null, after: RegionState | null) => void;

export interface StoreRegions extends StoreTotals {
  /** The regions that have a peer on the store, whether or not they have been reported. */
  readonly regions: ReadonlySet<RegionId>;
}

/** The limit of reported regions that wait for the other parts of their split. */
const waitingMax = 100_000;

/** Covers the key space until the first report. Every real region has a newer epoch. */
const placeholder: Region = {
  id: 0,
  startKey: Buffer.alloc(0),
  endKey: null,
  epoch: { confVersion: 0, version: 0 },
  peers: [],
};

const unreported = { store: null, pending: [], size: undefined };

export class Regions {
  readonly #engine: Engine;
  readonly #map: RegionMap;
  readonly #reports: RegionReports;
  readonly #mutex = new Mutex();
  /** Not persisted: region heartbeats restore it soon after a restart. */
  readonly #leaders = new Map<RegionId, Leading & { readonly store: StoreId }>();
  readonly #totals = new RegionTotals();
  readonly #listeners: RegionListener[] = [];
  /** The regions that have changed since the last write began. */
  readonly #unsaved = new Set<RegionId>();
  /** The write that has not begun yet. All reports until then share it. */
  #nextSave: Promise<void> | null = null;

  constructor(engine: Engine, map: RegionMap) {
    this.#engine = engine;
    this.#map = map;
    this.#reports = new RegionReports(map, waitingMax);
    map.onReplace = (id, before, after) => {
      if (id === placeholder.id) return;
      this.#unsaved.add(id);
      this.#announce(before && this.stateOf(before), after && this.stateOf(after));
      if (after === null) this.#leaders.delete(id);
    };
  }

  get count(): number {
    return this.isBootstrapped ? this.#map.size : 0;
  }

  /** The number of regions that a leader has reported since PD started. */
  get reportedCount(): number {
    return this.#totals.reportedCount;
  }

  /** Yields all regions in no particular order, for a `Sweep`. They may change meanwhile. */
  values(): IterableIterator<Region> {
    return this.isBootstrapped ? this.#map.values() : [].values();
  }

  onStore(store: StoreId): StoreRegions {
    return { ...this.#totals.of(store), regions: this.#map.idsOn(store) };
  }

  /**
   * Calls the listener after each report and each change of the map. It hears of a stored region
   * at that region's first report, when `before.leader` is null.
   */
  onChange(listener: RegionListener): void {
    this.#listeners.push(listener);
  }

  stateOf(region: Region): RegionState {
    const { pending, size, store } = this.#leaders.get(region.id) ?? unreported;
    return { region, leader: store, pending, size, stats: this.statsOf(region) };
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
    leading: Leading = standaloneLeading,
  ): Promise<void> {
    for (const region of regions) this.#noteLeader(region, leader, leading);
    // Most reports only bring new figures, and need no write.
    const isKnown = regions.every((region) => isSameRegion(region, this.byId(region.id)));
    // The parts of a split usually arrive together and can replace their parent directly.
    if (!isKnown && (regions.length === 1 || !this.#map.replace(regions).ok)) {
      for (const region of regions) {
        const isGone = this.#reports.report(region) === "stale" && this.byId(region.id) === null;
        if (isGone && !this.#reports.isWaiting(region.id)) this.#leaders.delete(region.id);
      }
    }
    if (isKnown && leading.stats !== undefined && this.#unsaved.size === 0)
      return Promise.resolve();
    this.#nextSave ??= Promise.resolve().then(() => this.#mutex.run(() => this.#save()));
    return this.#nextSave;
  }

  #noteLeader(
    { id, peers }: Region,
    store: StoreId,
    { pending, size, stats, term }: Leading,
  ): void {
    // Ignore the leader of an older term, which may still report just after PD has started.
    if (term < (this.#leaders.get(id)?.term ?? 0)) return;
    const own = pending.filter((peer) => peers.some((each) => each.id === peer));
    const known = this.byId(id);
    const before = known && this.stateOf(known);
    this.#leaders.set(id, {
      store,
      term,
      pending: own.length > 0 ? own : unreported.pending,
      size,
      stats,
    });
    if (known !== null) this.#announce(before, this.stateOf(known));
  }

  #announce(before: RegionState | null, after: RegionState | null): void {
    this.#totals.change(before, after);
    for (const listener of this.#listeners) listener(before, after);
  }

  async #save(): Promise<void> {
    this.#nextSave = null;
    const ids = [...this.#unsaved];
    this.#unsaved.clear();
    try {
      await writeMessages(this.#engine, regionPrefix, metapb.Region, {
        put: ids.flatMap((id) => this.byId(id) ?? []).map(toRegionMessage),
        deleted: ids.filter((id) => this.byId(id) === null).map(BigInt),
      });
    } catch (error) {
      for (const id of ids) this.#unsaved.add(id);
      throw error;
    }
  }
}

function isSameRegion({ epoch, peers }: Region, known: Region | null): boolean {
  if (known === null || !isSameEpoch(known.epoch, epoch) || known.peers.length !== peers.length)
    return false;
  return known.peers.every(({ id, role, storeId }, at) => {
    return id === peers[at]?.id && role === peers[at].role && storeId === peers[at].storeId;
  });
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
