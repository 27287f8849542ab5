// Compares three Sampan stores with three of TiKV and three etcd members on this machine. All acknowledge
// a write after syncing it on two nodes.

import { createEtcd } from "../contenders/etcd.ts";
import { createSampanKvCluster } from "../contenders/sampan-kv-cluster.ts";
import { createTikv } from "../contenders/tikv.ts";
import type { BenchOptions, Row } from "../harness/result.ts";
import { compareKv, type KvComparison, targetOf } from "./comparison.ts";

export function benchKvCluster(options: BenchOptions): Promise<Row[]> {
  const comparison: KvComparison = {
    sampan: (kind, setup) => createSampanKvCluster(kind, {}, setup),
    tikv: (kind) => createTikv(kind, 3),
    etcd: () => createEtcd(3),
    flights: [16, 128, 1000],
    spreadFlights: [16, 128],
    tikvTargets: {
      put: targetOf(1.3, 0.6),
      "read-modify-write": targetOf(1.3, 0.6),
      "bulk load": targetOf(1.1, 0.8),
      get: targetOf(1, 0.8),
      scan: targetOf(1, 0.8),
    },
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
