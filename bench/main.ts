// `npm run bench`: measures Sampan and its peers in one run, in alternating rounds, and reports
// medians. On a shared machine the ratios are meaningful, but the absolute numbers are not.

import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { benchDeltas } from "./deltas/deltas.ts";
import { benchFootprint } from "./footprint/footprint.ts";
import { benchGrowth } from "./growth/growth.ts";
import { createMemoryLimit } from "./harness/memory-limit.ts";
import { renderPlot } from "./harness/plot.ts";
import {
  type BenchOptions,
  BenchRefusal,
  type Row,
  type Run,
  renderSetup,
  renderTable,
  runOf,
  writeJson,
} from "./harness/result.ts";
import { rocksdbVersion } from "./harness/rocksdb-version.ts";
import { createWarmUp, warmUpSecondsDefault } from "./harness/warm-up.ts";
import { benchKvCluster } from "./kv/cluster.ts";
import { benchKvData } from "./kv/data/data.ts";
import { benchKv } from "./kv/kv.ts";
import { benchKvOverload } from "./kv/overload.ts";
import { benchKvPd } from "./kv/pd/pd.ts";
import { benchKvProfile } from "./kv/profile.ts";
import { benchKvRegions } from "./kv/regions/regions.ts";
import { benchKvRestart } from "./kv/restart.ts";
import { benchRocksdb } from "./kv/rocksdb.ts";
import { benchKvWatch } from "./kv/watch.ts";
import { benchKvWire } from "./kv/wire.ts";
import { benchLazy } from "./lazy/lazy.ts";
import { benchFleet } from "./p2p/fleet/fleet.ts";
import { benchIdleAgent } from "./p2p/idle.ts";
import { benchImage } from "./p2p/image.ts";
import { benchLargeFile } from "./p2p/large.ts";
import { benchRollout } from "./p2p/rollout/rollout.ts";
import { benchRunning } from "./p2p/running.ts";
import { benchSimulatedSwarm } from "./p2p/simulated.ts";
import { benchSwarm } from "./p2p/swarm.ts";
import { benchUpdate } from "./p2p/update.ts";
import { benchBackup } from "./registry/backup.ts";
import { benchManagement } from "./registry/management.ts";
import { benchPortal } from "./registry/portal.ts";
import { benchProduction } from "./registry/production/production.ts";
import { benchProfile } from "./registry/profile.ts";
import { benchRegistry } from "./registry/registry.ts";
import { benchScale } from "./registry/scale.ts";
import { benchWriteCost } from "./registry/write-cost.ts";
import { benchScan } from "./scan/scan.ts";
import { benchTidb } from "./tidb/tidb.ts";

const benches: Record<string, (options: BenchOptions) => Promise<Row[]>> = {
  backup: benchBackup,
  deltas: benchDeltas,
  footprint: benchFootprint,
  growth: benchGrowth,
  kv: benchKv,
  "kv-cluster": benchKvCluster,
  "kv-data": benchKvData,
  "kv-overload": benchKvOverload,
  "kv-pd": benchKvPd,
  "kv-profile": benchKvProfile,
  "kv-regions": benchKvRegions,
  "kv-restart": benchKvRestart,
  "kv-watch": benchKvWatch,
  "kv-wire": benchKvWire,
  lazy: benchLazy,
  management: benchManagement,
  p2p: benchSwarm,
  "p2p-fleet": benchFleet,
  "p2p-idle": benchIdleAgent,
  "p2p-image": benchImage,
  "p2p-large": benchLargeFile,
  "p2p-rollout": benchRollout,
  "p2p-running": benchRunning,
  "p2p-simulated": benchSimulatedSwarm,
  "p2p-update": benchUpdate,
  portal: benchPortal,
  production: benchProduction,
  profile: benchProfile,
  registry: benchRegistry,
  rocksdb: benchRocksdb,
  scale: benchScale,
  scan: benchScan,
  tidb: benchTidb,
  "write-cost": benchWriteCost,
};

const storeMegabytesMax = 1000;

const usage = `usage: npm run bench -- NAME [--peers a,b] [--rounds N] [--json FILE] [--plot FILE]

  registry       manifests, blobs, lists and memory; peers: 0.6.0, distribution, zot, harbor
                 (an empty Harbor at HARBOR_URL with HARBOR_PASSWORD, which is written to; its CPU
                 and memory are those of the processes in HARBOR_PIDS and their descendants)
                 (--only connections: the request rates)
                 (--only store: GET and push on the embedded store, PostgreSQL and a KV cluster)
                 (--only workers: the same on PostgreSQL, with one worker and with two)
  backup         time and memory of backups, a restore and a rebuild (SAMPAN_BENCH_DATA=DIR reuses the data)
  deltas         size, CPU time and memory of deltas between real layers, beside gzip -d; it needs Go, pip
                 and Debian 12's apt (--only Python, npm, Debian, model or large, or several: "npm|model")
  footprint      CPU time and memory of commands, a registry's start, 64 pulls and a P2P pull; peers: 0.6.0,
                 distribution and nginx (default), none (--only command, registry, plain, TLS or P2P,
                 or several: "plain|TLS")
  growth         every read-only route and command, and the bulk operations, on a small and a tenfold
                 installation, ranked by CPU time, requests and growth (--only "GET /users|gc run")
  management     list APIs on 100,000 artifacts, 16 clients (SAMPAN_BENCH_DATA=DIR reuses the data)
  kv             a standalone node, 1 to 1,000 concurrent requests, and a bulk load; peers: etcd,
                 0.6.0, tikv (if BENCH_TIKV is a folder with tikv-server and pd-server)
  kv-cluster     the same on three replicated stores, from 16 requests, and writes to 30 regions with
                 their leaders spread; peers: as for kv
  kv-data        replace one of three stores with 1 GiB of memory, back up and restore, beside a tenth of
                 the data or the peer 0.6.0; move a quarter of it as one region (--only cluster or region)
  kv-overload    that cluster with limited CPU time, offered five times its capacity (needs root
                 and cgroup v1); peers: 0.6.0 (--only one-phase or two-phase)
  kv-pd          three PD members with many regions on light stores: idle, lists, a failover, a new member
                 and a rebuild, and what the store's pages read (--only service, rebuild or console);
                 a million regions need 10 GB of memory
  kv-profile     CPU profile of that cluster, by process and by category (needs perf)
  kv-regions     three stores with 1 GiB of memory and many regions, beside 300 regions: idle, through a
                 store's failure and return, and under load (--only failure or load)
  kv-restart     failed and delayed writes while each store and PD member is restarted with SIGTERM
  kv-watch       the delay from commit to delivery, and the writers' rate with 0, 1 and 1,000 watchers;
                 peers: etcd (default), none (--only "one node" or "three replicas")
  kv-wire        the store's protobuf codec, in frames of 128 requests
  lazy           time until a container prints, with lazy and full pulls of a 500 MB image, and the cost of
                 its conversion beside Debian's ctr-remote (or BENCH_CTR_REMOTE); needs root and STARGZ_BIN
                 (--only conversion, lazy, later or full, or several: "lazy|later")
  p2p            one blob to N nodes at once over shaped links (needs root); peers: aria2, curl,
                 dragonfly, 0.6.0 (--only pull, started or dfget;
                 SAMPAN_BENCH_LOGS=DIR keeps the logs)
  p2p-fleet      a supernode with four agents and --nodes N light nodes (5000): idle, in a roll-out and when
                 all reconnect; up to 1,000 also beside a peer: 0.6.0 (default), none
  p2p-idle       memory and CPU time of an idle agent
  p2p-image      containerd pulls 15 layers of 300 MB in all over 1 Gbit/s (needs root), directly and
                 through new agents, compared with 0.6.0 (--only "4 nodes" or "1 node")
  p2p-large      one large file to one node over an unlimited link (needs root), compared with 0.6.0,
                 and with Dragonfly if BENCH_DRAGONFLY is a folder with dfdaemon, dfget and scheduler;
                 peers: 0.6.0, dragonfly, none (--only first, cached, link or pull)
  p2p-rollout    new agents pull 15 layers of 300 MB in all over unlimited links, and then a second image
                 (needs root); peers: direct and 0.6.0 (default), dragonfly (default if BENCH_DRAGONFLY is
                 set; see p2p-large), none (--only first or later)
  p2p-running    5,000 light agents report 50 containers each: CPU time at rest, and searches
  p2p-simulated  swarms of 100 to 10,000 nodes with faults, compared with the lower bound
                 (--only 15,000 runs a larger one, which needs a heap of 10 GB)
  p2p-update     containerd on --nodes N downloads the second version of an image, compared with 0.6.0
                 (needs root and what deltas needs; --only second, unlimited or unrelated;
                 a round of one workload takes two to four minutes)
  portal         time until the portal's lists show, on the data of management (needs chromium)
  production     two registries on PostgreSQL and SeaweedFS at a distance: requests, pushes, pulls, GC;
                 peers: 0.6.0 (default), harbor (default if HARBOR_URL is set; see registry), none
                 (--quick: only one client's requests, with their kinds, and no default peers)
  profile        CPU profile of the registry (needs perf)
  rocksdb        the RocksDB addon alone
  scale          lists, retention, GC and a backup with --artifacts N, a tenth of them in one repository
                 (SAMPAN_BENCH_DATA=DIR reuses the data)
  scan           a first scan, a new advisory in 10,000 images, a large feed; peers: trivy
  tidb           sysbench, its requests by type and an aggregate through TiDB (needs sysbench, TiDB), and
                 TPC-C if GO_TPC names a built go-tpc; peers: unistore and 0.6.0 (default), none,
                 tikv (see kv)
  write-cost     CPU time of small pushes and of deletions, compared with 0.6.0

  --peers a,b  also measure these programs, in the same rounds
  --rounds N   number of rounds; the results are medians (3; lazy and production: 1; growth: 2)
  --warm-up SECONDS  unmeasured load on every server before its first workload (${warmUpSecondsDefault};
               production, kv-watch: 6); later workloads get a sixth of it; for kv, kv-cluster, kv-profile,
               kv-overload, kv-watch, kv-wire, management, production, profile, registry, rocksdb, tidb
               and write-cost
  --only TEXT  run only workloads whose names contain TEXT; for registry, footprint, kv, kv-cluster,
               kv-profile, kv-watch, lazy, management, p2p, p2p-image, p2p-large, p2p-rollout,
               p2p-simulated, portal, production, scan and tidb;
               kv, kv-cluster, kv-profile and tidb accept alternatives: "read-write|TPC-C"
  --seconds N  for production: duration of each load (10); for tidb: of the long load (600);
               for kv-pd: of the traffic (30)
  --nodes N, --size MB, --rate MBIT  for p2p and p2p-update: number of nodes (16),
               blob size (100), link rate (50); for lazy: 4, 500 and 100
  --size MIB, --row-size BYTES  for kv-data: all rows (8192) and one (4096); it needs three times the
               disk space
  --regions N  for kv-regions and kv-pd: number of regions (20000 and 1000000)
  --stores N   for kv-pd: number of light stores (150)
  --size MIB   for p2p-large: file size (1024); it needs four times as much disk space
  --nodes N, --size MB  for p2p-rollout: number of agents (4) and image size (300); each pull needs
               disk space for N + 3 copies
  --layer MIB  for p2p-rollout, instead of --size: the image is one layer of this size
  --artifacts N  for backup, scale and production: number of artifacts (100000; production: 400)
  --rows N     for tidb: rows of the large table (1000000); the other has a tenth
  --json FILE  write the results as JSON
  --plot FILE  plot the ratios as SVG

Benchmarks run on the release's Node and RocksDB, which micromamba installs on first use. Without
micromamba, or with SAMPAN_RUNTIME=local, they use this machine's. The results name both versions.
kv, kv-cluster, kv-overload, kv-watch and tidb limit each store process to ${storeMegabytesMax} MB,
which needs root. Beside TiKV there is no limit, and both systems have their default settings.`;

function readArguments() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        peers: { type: "string", default: "" },
        rounds: { type: "string" },
        "warm-up": { type: "string" },
        seconds: { type: "string" },
        quick: { type: "boolean", default: false },
        only: { type: "string", default: "" },
        nodes: { type: "string" },
        size: { type: "string" },
        "row-size": { type: "string", default: "4096" },
        regions: { type: "string" },
        stores: { type: "string", default: "150" },
        layer: { type: "string" },
        rate: { type: "string" },
        artifacts: { type: "string" },
        rows: { type: "string", default: "1000000" },
        json: { type: "string" },
        plot: { type: "string" },
        help: { type: "boolean", default: false },
      },
    });
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : error}\n\n${usage}`);
    return process.exit(2);
  }
}

const { values, positionals } = readArguments();
const name = positionals[0] ?? "";
const bench = benches[name];
const rounds = Number(values.rounds ?? { production: 1, lazy: 1, growth: 2 }[name] ?? 3);
const swarm = {
  nodes: Number(values.nodes ?? { lazy: 4, "p2p-fleet": 5_000, "p2p-rollout": 4 }[name] ?? 16),
  bytes:
    name === "p2p-large"
      ? Number(values.size ?? 1024) * 2 ** 20
      : Number(values.size ?? { lazy: 500, "p2p-rollout": 300 }[name] ?? 100) * 1e6,
  ...(values.layer !== undefined && { layerBytes: Number(values.layer) * 2 ** 20 }),
  rate: Number(values.rate ?? (name === "lazy" ? 100 : 50)) * 1e6,
};
const kvData = {
  bytes: Math.ceil(Number(values.size ?? 8192) * 2 ** 20),
  rowBytes: Number(values["row-size"]),
};
const regions = Number(values.regions ?? (name === "kv-pd" ? 1_000_000 : 20_000));
const stores = Number(values.stores);
const artifacts = Number(values.artifacts ?? (name === "production" ? 400 : 100_000));
const tableRows = Number(values.rows);
const warmUpSeconds = Number(
  values["warm-up"] ?? (name === "production" || name === "kv-watch" ? 6 : warmUpSecondsDefault),
);
const seconds = Number(values.seconds ?? (name === "tidb" ? 600 : 10));
const production = { seconds, isQuick: values.quick };
const counts = [
  warmUpSeconds,
  rounds,
  artifacts,
  tableRows,
  regions,
  stores,
  seconds,
  ...Object.values(kvData),
  ...Object.values(swarm),
];
const isSound = counts.every((each) => Number.isInteger(each) && each >= 1);
const isLayerMisused =
  values.layer !== undefined && (name !== "p2p-rollout" || values.size !== undefined);
if (values.help || bench === undefined || !isSound || isLayerMisused) {
  console.error(usage);
  process.exit(values.help ? 0 : 2);
}
const peers = values.peers.split(",").filter((peer) => peer !== "");
try {
  const rocksdb = await rocksdbVersion();
  const warmUp = createWarmUp(warmUpSeconds);
  const memoryLimit = createMemoryLimit(storeMegabytesMax);
  const save = (rows: readonly Row[]): Run => {
    const limit = memoryLimit.wasApplied() && { memoryLimitMegabytes: memoryLimit.megabytes };
    const run = runOf(name, rows, { rocksdb, warmUpSeconds: warmUp.seconds, ...limit });
    if (values.json !== undefined) writeJson(values.json, run);
    return run;
  };
  const reported: Row[] = [];
  const rows = await bench({
    peers,
    rounds,
    warmUp,
    memoryLimit,
    report(finished) {
      console.error(`${renderTable(finished)}\n`);
      reported.push(...finished);
      save(reported);
    },
    only: values.only,
    artifacts,
    tableRows,
    longLoadSeconds: seconds,
    kvData,
    regions,
    stores,
    trafficSeconds: Number(values.seconds ?? 30),
    swarm,
    production,
  });
  console.log(renderTable(rows));
  const run = save(rows);
  console.log(`\n${renderSetup(run)}`);
  if (values.plot !== undefined) writeFileSync(values.plot, renderPlot(run));
} catch (error) {
  if (!(error instanceof BenchRefusal)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}
