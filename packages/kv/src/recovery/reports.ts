// Converts a store's report of its replicas to and from its message.

import type { Region, RegionId, StoreId } from "../core/index.ts";
import type { Pacer } from "../pd/pacer.ts";
import { fromRegionMessage, toRegionMessage } from "../pd/region-message.ts";
import { isSameRegion, RegionCopier } from "../pd/region-records.ts";
import type { Draft } from "../proto/codec.ts";
import { ReplicaReport, ShallowReport, type StoreReport } from "../proto/pdpb/recovery.ts";
import type { StoreState } from "../store/replicas/forced-recovery.ts";
import type { Replica } from "./plan.ts";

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

  read(storeId: StoreId, { replicas, tombstones }: StoreReport): StoreState {
    return stateOf(
      replicas.flatMap((each) => this.#replica(storeId, each) ?? []),
      tombstones,
    );
  }

  /**
   * Returns null if the report is malformed. It decodes one replica at a time, because the messages of a
   * whole report would live long enough to need a full garbage collection.
   */
  async decode(storeId: StoreId, encoded: Uint8Array, pacer: Pacer): Promise<StoreState | null> {
    const report = ShallowReport.decode(encoded);
    if (!report.ok) return null;
    const replicas: Replica[] = [];
    for (const bytes of report.value.replicas) {
      const decoded = ReplicaReport.decode(bytes);
      if (!decoded.ok) return null;
      const replica = this.#replica(storeId, decoded.value);
      if (replica !== null) replicas.push(replica);
      if (pacer.step()) await pacer.pause();
    }
    return stateOf(replicas, report.value.tombstones);
  }

  #replica(storeId: StoreId, report: ReplicaReport): Replica | null {
    const { hasUnapplied, isFrozen, isPinned, lastIndex, lastTerm, region } = report;
    if (region === null) return null;
    return {
      storeId,
      hasUnapplied,
      isFrozen,
      isPinned,
      lastTerm: Number(lastTerm),
      lastIndex: Number(lastIndex),
      region: this.#shared(fromRegionMessage(region)),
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

function stateOf(replicas: readonly Replica[], tombstones: StoreReport["tombstones"]): StoreState {
  return {
    replicas,
    tombstones: new Map(tombstones.map((each) => [Number(each.regionId), Number(each.confVer)])),
  };
}
