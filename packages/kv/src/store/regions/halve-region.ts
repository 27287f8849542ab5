// Splits a region in the middle of its data, for an operator that names no split key.

import type { Env } from "@sampan/env";
import type { Region, RegionId } from "../../core/index.ts";
import type { StoreRegions } from "../store-regions.ts";
import type { RegionChanges } from "./region-changes.ts";
import { type CountDeps, type CountedKeys, countRegion } from "./region-count.ts";

/** The scan remembers at most this many keys, evenly spaced by size. */
const marksMax = 128;

interface HalverDeps extends Pick<CountDeps, "engine"> {
  readonly regions: StoreRegions;
  readonly changes: RegionChanges;
  readonly kind: () => Promise<CountedKeys>;
  readonly signal: AbortSignal;
}

/** PD repeats the request until the region has changed, so it may arrive during the scan. */
export function createHalver(
  { clock }: Env,
  { changes, engine, kind, regions, signal }: HalverDeps,
): (region: Region) => Promise<void> {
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
      const key = await middleKey({ engine, clock }, { region, kind: await kind(), signal });
      if (key !== null) await changes.split(locate, [key]);
    } finally {
      scanning.delete(id);
    }
  };
}

/** Returns null if the region has fewer than two keys. */
async function middleKey(
  deps: CountDeps,
  walk: { region: Region; kind: CountedKeys; signal: AbortSignal },
): Promise<Uint8Array | null> {
  let marks: Uint8Array[] = [];
  let spacingBytes = 1;
  let sinceMarkBytes = 0;
  let totalBytes = 0;
  const add = (key: Uint8Array, { bytes }: { readonly bytes: number }): boolean => {
    if (sinceMarkBytes >= spacingBytes) {
      marks.push(key);
      sinceMarkBytes = 0;
    }
    sinceMarkBytes += bytes;
    totalBytes += bytes;
    if (marks.length === marksMax) {
      marks = marks.filter((_, at) => at % 2 === 1);
      spacingBytes = totalBytes / marks.length;
    }
    return true;
  };
  await countRegion(deps, walk, { add });
  return walk.signal.aborted ? null : (marks[(marks.length - 1) >> 1] ?? null);
}
