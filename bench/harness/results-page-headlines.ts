// Selects the results that the README's table and the summary's chart show.

import { type Compared, isCompared, verdict } from "./plot.ts";
import { figure, type Run } from "./result.ts";
import { table } from "./results-page.ts";

interface Headline {
  readonly title: string;
  readonly source: readonly [run: string, work: string, unit: string, peer: string];
}

/** A test checks that these include each part's worst result beside an alternative to it. */
const headlines: readonly Headline[] = [
  {
    title: "Registry: manifest GET, 64 connections",
    source: ["bench-registry-harbor", "manifest GET by tag, 64 connections", "req/s", "harbor"],
  },
  {
    title: "Registry: push of a 286 MB image",
    source: [
      "bench-registry-harbor",
      "push of 286 MB in three layers, by skopeo",
      "MB/s",
      "harbor",
    ],
  },
  {
    title: "Registry: memory when idle",
    source: ["bench-registry", "idle memory after startup", "MB", "distribution"],
  },
  {
    title: "P2P: 100 MB to 16 nodes at 50 Mbit/s",
    source: ["bench-p2p-dfget", "dfget: time until the last node finishes", "s", "Dragonfly"],
  },
  {
    title: "P2P: a 300 MB image to 4 nodes at 1 Gbit/s",
    source: ["bench-p2p-image", "4 nodes: time to download", "s", "direct"],
  },
  {
    title: "P2P: a 300 MB image to 4 nodes, unlimited links",
    source: ["bench-p2p-rollout", "first pull: time", "s", "direct"],
  },
  {
    title: "P2P: the same, beside Dragonfly",
    source: ["bench-p2p-rollout", "first pull: time", "s", "Dragonfly"],
  },
  {
    title: "P2P: an image's second version to 2 nodes at 50 Mbit/s, bytes sent",
    source: [
      "bench-p2p-update-two",
      "2 nodes, second version, 50 Mbit/s",
      "% of the layer, sent for each node",
      "0.6.0",
    ],
  },
  {
    title: "P2P: the same, time",
    source: ["bench-p2p-update-two", "2 nodes, second version, 50 Mbit/s", "s", "0.6.0"],
  },
  {
    title: "P2P: the same to 16 nodes, time",
    source: ["bench-p2p-update", "16 nodes, second version, 50 Mbit/s", "s", "0.6.0"],
  },
  {
    title: "P2P: the nodes' CPU time, 100 MB to 16 nodes",
    source: ["bench-p2p-dfget", "dfget: CPU, all nodes", "s", "Dragonfly"],
  },
  {
    title: "P2P: a node's memory, 100 MB to 16 nodes",
    source: ["bench-p2p", "pull: memory peak, a node", "MB", "aria2"],
  },
  {
    title: "Store: read-modify-write, 3 replicas, 128 in flight",
    source: ["bench-kv-cluster", "transactional read-modify-write, 128 in flight", "/s", "etcd"],
  },
  {
    title: "Store: median transactional put, 3 replicas, 16 in flight",
    source: ["bench-kv-cluster", "transactional put, 16 in flight", "ms, p50", "etcd"],
  },
  {
    title: "Store: transactional put, 3 replicas, 128 in flight",
    source: ["bench-kv-cluster-tikv", "transactional put, 128 in flight", "/s", "tikv"],
  },
  {
    title: "Store: the same, p99",
    source: ["bench-kv-cluster-tikv", "transactional put, 128 in flight", "ms, p99", "tikv"],
  },
  {
    title: "Store: transactional put on 30 regions, 3 replicas, 128 in flight",
    source: [
      "bench-kv-cluster-tikv",
      "transactional put on 30 regions, 128 in flight",
      "/s",
      "tikv",
    ],
  },
  {
    title: "Store: sysbench read-write through TiDB, one store",
    source: ["bench-tidb-tikv", "read-write transactions, 16 threads", "/s", "tikv"],
  },
  {
    title: "Store: median delay of 1,000 watches under load",
    source: [
      "bench-kv-watch",
      "one node, 16 writers, 1,000 watchers",
      "ms to delivery, p50",
      "etcd",
    ],
  },
];

const peerTitles: Readonly<Record<string, string>> = {
  harbor: "Harbor",
  direct: "direct pull",
  tikv: "TiKV",
  "0.6.0": "without deltas",
};

/** The names of the files that the headlines come from. */
export const headlineRuns: readonly string[] = headlines.map(({ source: [run] }) => run);

/** Returns the headline rows with their titles and bare units. `runs` is keyed by file name. */
export function selectHeadlines(runs: ReadonlyMap<string, Run>): Compared[] {
  return headlines.map(({ title, source: [run, work, unit, peer] }) => {
    const found = runs
      .get(run)
      ?.rows.find((row) => row.work === work && row.unit === unit && row.peerName === peer);
    if (found === undefined || !isCompared(found)) {
      throw new Error(
        `${run}.json has no "${work}" in ${unit} beside ${peer}; update the headlines`,
      );
    }
    const peerName = peerTitles[peer] ?? peer;
    return { ...found, work: title, unit: unit.replace(/,.*/, ""), peerName };
  });
}

export function renderHeadlines(rows: readonly Compared[]): string {
  const lines = rows.map(({ work, unit, ours, peer, peerName, ratio }) => [
    work,
    `${figure(ours)} ${unit}`,
    `${peerName} ${figure(peer)}`,
    verdict(ratio),
  ]);
  return table(["Benchmark"], ["Sampan", "Peer", "Sampan is"], lines);
}
