// What a store offers to a PD that has lost its data.

import { toRegionMessage } from "../../pd/region-message.ts";
import { region } from "../../pd/testing/pd-world.ts";
import { StoreReport } from "../../proto/pdpb/recovery.ts";

/** The regions cover all keys, and a few of them fill a batch of the rebuild. */
export function offerOfLongKeys(length: number, firstId: number) {
  const key = (at: number) => (at === 0 ? "" : `${at}`.padStart(1_000, "0"));
  const replicas = Array.from({ length }, (_, at) => ({
    region: toRegionMessage(region(firstId + at, key(at), at + 1 < length ? key(at + 1) : null, 1)),
  }));
  return { clusterId: 7n, storeId: 1n, offer: { report: StoreReport.encode({ replicas }) } };
}
