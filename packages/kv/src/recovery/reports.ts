// Converts a store's report of its replicas to and from its message.

import type { Region, RegionId } from "../core/index.ts";
import { fromRegionMessage, toRegionMessage } from "../pd/region-message.ts";
import { isSameRegion, RegionCopier } from "../pd/region-records.ts";
import type { Draft } from "../proto/codec.ts";
import type { StoreReport } from "../proto/pdpb/recovery.ts";
import type { StoreState } from "../store/replicas/forced-recovery.ts";

export function reportToWire({ replicas, tombstones }: StoreState): Draft<StoreReport> {
  return {
    replicas: replicas.map(({ lastIndex, lastTerm, region, ...flags }) => ({
      ...flags,
      region: toRegionMessage(region),
      lastTerm: BigInt(lastTerm),
      lastIndex: BigInt(lastIndex),
    })),
    tombstones: [...tombstones].map(([id, confVersion]) => {
      return { regionId: BigInt(id), confVer: BigInt(confVersion) };
    }),
  };
}

/** A store repeats its offer at no more than this rate, since all stores send theirs to one PD. */
export const offerBytesPerMs = 100;

/** Reads the reports of several stores. Equal regions share their memory. */
export class ReportReader {
  readonly #regions = new Map<RegionId, Region>();
  readonly #copier = new RegionCopier();
  readonly #known: (id: RegionId) => Region | null;

  constructor(known: (id: RegionId) => Region | null = () => null) {
    this.#known = known;
  }

  read({ replicas, tombstones }: StoreReport): StoreState {
    return {
      replicas: replicas.flatMap(
        ({ hasUnapplied, isFrozen, isPinned, lastIndex, lastTerm, region }) => {
          if (region === null) return [];
          return {
            hasUnapplied,
            isFrozen,
            isPinned,
            lastTerm: Number(lastTerm),
            lastIndex: Number(lastIndex),
            region: this.#shared(fromRegionMessage(region)),
          };
        },
      ),
      tombstones: new Map(tombstones.map((each) => [Number(each.regionId), Number(each.confVer)])),
    };
  }

  #shared(region: Region): Region {
    const known = this.#regions.get(region.id) ?? this.#known(region.id);
    if (known !== null && isSameRegion(known, region)) return known;
    const copy = this.#copier.copy(region, known);
    this.#regions.set(region.id, copy);
    return copy;
  }
}
