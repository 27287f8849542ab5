// Splits a region in the middle of its data, for an operator that names no split key.

import type { Region, RegionId } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import type { StoreRegions } from "../store-regions.ts";
import type { RegionChanges } from "./region-changes.ts";
import { type CountedKeys, countRegion, measureRegion, type RegionWalk } from "./region-count.ts";

/** The middle is chosen from about this many keys, evenly spaced by size. */
const marks = 1024;

interface HalverDeps {
  readonly engine: Engine;
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly kind: () => Promise<CountedKeys>;
  readonly signal: AbortSignal;
}

/** PD repeats the request until the region has changed, so it may arrive during the scan. */
export function createHalver({
  changes,
  engine,
  kind,
  regions,
  signal,
}: HalverDeps): (region: Region) => Promise<void> {
  const scanning = new Set<RegionId>();
  return async (region) => {
    const { epoch, id } = region;
    const locate = () => {
      const held = regions.held.byId(id);
      const isSame = held?.epoch.version === epoch.version;
      return isSame ? held : { code: "region-not-found" as const, regionId: id };
    };
    if (scanning.has(id) || "code" in locate()) return;
    scanning.add(id);
    try {
      const key = await middleKey({ engine, region, kind: await kind(), signal });
      if (key !== null) await changes.split(locate, [key]);
    } finally {
      scanning.delete(id);
    }
  };
}

/** Returns null if the region has fewer than two keys. */
async function middleKey(walk: RegionWalk): Promise<Uint8Array | null> {
  const estimate = await measureRegion(walk, 0);
  const keys: { key: Uint8Array; bytesBefore: number }[] = [];
  let total = 0;
  const add = (key: Uint8Array, { bytes }: { readonly bytes: number }): boolean => {
    if (total > 0) keys.push({ key, bytesBefore: total });
    total += bytes;
    return true;
  };
  await countRegion(walk, { bytes: estimate.bytes / marks, rows: Infinity }, { add });
  keys.sort((a, b) => Math.abs(a.bytesBefore - total / 2) - Math.abs(b.bytesBefore - total / 2));
  return walk.signal.aborted ? null : (keys[0]?.key ?? null);
}
