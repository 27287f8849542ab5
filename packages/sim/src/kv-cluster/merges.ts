// Region merges. PD merges small regions soon after their split, and an operator splits them again,
// so that merges meet every fault. The standard workloads and the convergence check judge the data.

import { errorMessage } from "@sampan/env";
import { runSplits } from "../kv-node/maintenance.ts";
import { prefixOf } from "../kv-node/target.ts";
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
