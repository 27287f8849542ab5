// Region merges. PD merges small regions soon after their split, and an operator splits them again,
// so that merges meet every fault. The standard workloads and the convergence check judge the data.

import { errorMessage } from "@sampan/env";
import { type Region, regionRange } from "@sampan/kv/core";
import type { Engine, WriteBatch } from "@sampan/kv/engine";
import { readRegions } from "@sampan/kv/store";
import { runSplits } from "../kv-node/maintenance.ts";
import { prefixOf } from "../kv-node/target.ts";
import { changed } from "../kv-node/without.ts";
import type { ClusterFeature, SimulatedCluster } from "./feature.ts";
import { churnKeys } from "./settings.ts";

const splitPauseMsMax = 1_500;

export function createMerges(cluster: SimulatedCluster): ClusterFeature | null {
  const { problem, random, settings } = cluster;
  if (settings.merge.regionBytesMax === 0) return null;
  const { maintenance, node } = settings;
  const mode = maintenance.isRaw ? "raw" : "transactional";
  const keys = churnKeys[mode].map((name) => {
    return Buffer.concat([prefixOf(node.apiVersion, mode), Buffer.from(name)]);
  });
  const stopping = new AbortController();
  let splitting = Promise.resolve();
  return {
    start: ({ target }) => {
      const splitAgain = async () => {
        while (!stopping.signal.aborted) {
          const splitKeys = keys.slice(random.int(keys.length)).slice(0, 1);
          const options = { ...maintenance, splitKeys, pauseMsMax: splitPauseMsMax };
          await runSplits(target.cluster, options, stopping.signal);
        }
      };
      splitting = splitAgain().catch((error) => problem(`a split failed: ${errorMessage(error)}`));
    },
    stop: () => {
      stopping.abort();
      return splitting;
    },
  };
}

/** The start of a tombstone in an encoded write batch. The region's ID follows. */
const tombstoneRecord = Buffer.of(0x05, 3, 10, 0x01, 0x62);

/** The planted fault: a merge drops the newest write to the source's first key. */
export function withoutWriteOfMerges(data: Engine): Engine {
  const write = async (batch: WriteBatch, options: { readonly sync: boolean }) => {
    const bytes = batch.encoded();
    const at = bytes.indexOf(tombstoneRecord);
    if (at !== -1) {
      const id = Number(bytes.readBigUInt64BE(at + tombstoneRecord.length));
      const source = (await readRegions(data)).find((region) => region.id === id);
      if (source?.mergingInto !== undefined) await deleteFirstRow(data, batch, source);
    }
    return data.write(batch, options);
  };
  return changed(data, { write });
}

async function deleteFirstRow(data: Engine, batch: WriteBatch, region: Region): Promise<void> {
  for (const family of ["write", "default"] as const) {
    const rows = data.iterate(family, { ...regionRange(region), reverse: false, snapshot: null });
    const hasRow = await rows.next();
    if (hasRow) batch.delete(family, rows.key);
    rows.close();
    if (hasRow) return;
  }
}
