// Splits and merges the store's regions, one change at a time. A change is on disk before requests
// use it, and is reported to PD after that. A client that is still routed by the old regions gets
// the new ones from the store, in an EpochNotMatch error.

import { err, ok, type Result } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import {
  canMerge,
  isSameEpoch,
  mergeRegions,
  type Region,
  type RegionError,
  splitRegion,
  type Timestamp,
  withFlashback,
} from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import type * as errorpb from "../../proto/errorpb.ts";
import { inProgressError } from "../flashback/flashback-errors.ts";
import { mixedBoundaries } from "../key-mode/mixed-boundaries.ts";
import type { PlacementDriver } from "../placement.ts";
import { deleteRegion, regionsBatch } from "../store-records.ts";
import type { StoreRegions } from "../store-regions.ts";
import type { RegionBackend } from "./region-backend.ts";
import { regionErrorToWire } from "./region-message.ts";

export interface RegionChangeDeps {
  /** The local engine; its writes are not replicated. */
  readonly engine: Engine;
  readonly placement: PlacementDriver;
  readonly regions: StoreRegions;
  readonly backend: RegionBackend;
  /** Returns whether the cluster has both raw and transactional keys. */
  readonly isMixed: () => boolean;
}

const noKey = Buffer.alloc(0);

export class RegionChanges {
  readonly #deps: RegionChangeDeps;
  readonly #mutex = new Mutex();

  constructor(deps: RegionChangeDeps) {
    this.#deps = deps;
  }

  /**
   * Splits a region at `keys`, which are region keys in any order, and returns the parts. If every
   * key already starts a region, it returns the region unchanged, so a retry is harmless. `locate`
   * is called once no other change is in progress.
   */
  split(
    locate: () => Region | RegionError,
    keys: readonly Uint8Array[],
  ): Promise<Result<readonly Region[], Draft<errorpb.RegionError>>> {
    return this.#mutex.run(async () => {
      const { backend, placement, regions } = this.#deps;
      const region = locate();
      if ("code" in region) return err(regionErrorToWire(region));
      const starts = (this.#deps.isMixed() ? mixedBoundaries(region, keys) : keys)
        .map((key) => Buffer.from(key))
        .toSorted(Buffer.compare)
        .filter((key, index, all) => index === 0 || !key.equals(all[index - 1] ?? key))
        .filter((key) => !key.equals(region.startKey));
      if (starts.length === 0) return ok([region]);
      if (region.flashbackStartTs !== undefined) return err(inProgressError(region));
      const divided = splitRegion(region, starts, await this.#newIds(region, starts.length));
      if (!divided.ok) return err({ message: `cannot split: ${divided.error.code}` });
      await backend.divide(region, divided.value);
      await placement.report(divided.value, regions.storeId);
      return divided;
    });
  }

  /** Puts a region into the flashback that started at `startTs`, or takes it out if that is null. */
  setFlashback(
    locate: () => Region | RegionError,
    startTs: Timestamp | null,
  ): Promise<Result<Region, Draft<errorpb.RegionError>>> {
    return this.#mutex.run(async () => {
      const { backend, placement, regions } = this.#deps;
      const region = locate();
      if ("code" in region) return err(regionErrorToWire(region));
      if ((region.flashbackStartTs ?? null) === startTs) return ok(region);
      const next = withFlashback(region, startTs);
      await backend.divide(region, [next]);
      await placement.report([next], regions.storeId);
      return ok(next);
    });
  }

  /**
   * Merges two regions of a standalone store in one write. Does nothing if either has changed.
   * Requests in flight need no care, because the rows stay in the same engine.
   */
  merge(source: Region, target: Region): Promise<void> {
    return this.#mutex.run(async () => {
      const { engine, placement, regions } = this.#deps;
      const isCurrent = ({ epoch, id }: Region) => {
        const local = regions.held.byId(id);
        return (
          local !== null && isSameEpoch(local.epoch, epoch) && local.flashbackStartTs === undefined
        );
      };
      if (!isCurrent(source) || !isCurrent(target) || !canMerge(source, target)) return;
      const merged = mergeRegions(source, target);
      const batch = regionsBatch([merged]);
      deleteRegion(batch, source.id);
      await engine.write(batch, { sync: true });
      regions.held.delete(source.id);
      regions.held.put([merged]);
      await placement.report([merged], regions.storeId);
    });
  }

  /** Replaces all regions with one that covers every key, as in a new store. */
  join(): Promise<void> {
    return this.#mutex.run(async () => {
      const { engine, placement, regions } = this.#deps;
      const { all } = regions.held;
      const last = all.at(-1);
      if (last === undefined || all.length === 1) return;
      const version = 1 + all.reduce((max, { epoch }) => Math.max(max, epoch.version), 0);
      const whole = { ...last, startKey: noKey, epoch: { ...last.epoch, version } };
      const batch = regionsBatch([whole]);
      for (const { id } of all) if (id !== whole.id) deleteRegion(batch, id);
      await engine.write(batch, { sync: true });
      for (const { id } of all) regions.held.delete(id);
      regions.held.put([whole]);
      await placement.report([whole], regions.storeId);
    });
  }

  async #newIds(region: Region, count: number) {
    const each = 1 + region.peers.length;
    const ids = await this.#deps.placement.allocateIds(count * each);
    return Array.from({ length: count }, (_, index) => {
      const [regionId = 0, ...peerIds] = ids.slice(index * each, (index + 1) * each);
      return { regionId, peerIds };
    });
  }
}
