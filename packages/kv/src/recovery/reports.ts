// Converts a store's report of its replicas to and from its message.

import { fromRegionMessage, toRegionMessage } from "../pd/region-message.ts";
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

export function reportFromWire(report: StoreReport | null): StoreState {
  const { replicas = [], tombstones = [] } = report ?? {};
  return {
    replicas: replicas.flatMap(({ lastIndex, lastTerm, region, ...flags }) => {
      if (region === null) return [];
      const position = { lastTerm: Number(lastTerm), lastIndex: Number(lastIndex) };
      return { ...flags, ...position, region: fromRegionMessage(region) };
    }),
    tombstones: new Map(tombstones.map((each) => [Number(each.regionId), Number(each.confVer)])),
  };
}
