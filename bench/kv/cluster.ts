// Compares three Sampan stores with three etcd members on this machine. Both acknowledge a write
// after syncing it on two nodes.

import { createEtcd } from "../contenders/etcd.ts";
import { createSampanKvCluster } from "../contenders/sampan-kv-cluster.ts";
import type { BenchOptions, Row } from "../harness/result.ts";
import { compareKv, type KvComparison } from "./comparison.ts";

export function benchKvCluster(options: BenchOptions): Promise<Row[]> {
  const comparison: KvComparison = {
    sampan: (kind, setup) => createSampanKvCluster(kind, {}, setup),
    etcd: createEtcd(3),
    flights: [16, 128, 1000],
    reads: ["get"],
    targets: {
      "transactional put, 128, etcd": { "/s": 1 },
      "raw put, 128, etcd": { "/s": 1 },
      "transactional get, 128, etcd": { "/s": 1 },
      "raw get, 128, etcd": { "/s": 1 },
      "transactional read-modify-write, 16, etcd": { "/s": 1.2 },
    },
  };
  return compareKv(comparison, options);
}
