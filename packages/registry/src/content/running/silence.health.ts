// Reports the nodes that have stopped reporting what they run. Each check has one finding for all nodes,
// because a lost supernode silences thousands. They name no node, because that needs `running:list`.

import type { Env } from "@sampan/env";
import { type HealthCheck, type Problem, roughDuration } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import {
  allDroppedNodes,
  droppedAfterMs,
  hasReturned,
  silentAfterMs,
  timedNodes,
} from "./silence.store.ts";

interface Deps {
  readonly env: Env;
  readonly store: Store;
}

const intervalMs = 300_000;
const remedy =
  "`sampan running silent` lists the nodes. Start the agent or the reporter. If a node is gone for " +
  "good, run `sampan running forget NODE`, or `sampan running forget --silent` for all.";

export const silenceChecks: readonly HealthCheck<Deps>[] = [
  {
    name: "running-node-silent",
    title: "Nodes have stopped reporting their images",
    severity: "warning",
    description: "A node that ran images has not reported for 15 minutes.",
    remedy: "Start its agent or the reporter, or run `sampan running forget`.",
    intervalMs,
    run: findSilent,
  },
  {
    name: "running-node-dropped",
    title: "The images of silent nodes are no longer protected",
    severity: "warning",
    description: "In the last 3 days, a node that ran images was dropped after 7 days of silence.",
    remedy: "Start its agent or the reporter, or run `sampan running forget`.",
    intervalMs,
    run: findDropped,
  },
];

async function findSilent({ env, store }: Deps): Promise<Problem[]> {
  const silent: number[] = [];
  for await (const { images, silentMs } of timedNodes(env.clock, store))
    if (images > 0 && silentMs >= silentAfterMs) silent.push(silentMs);
  const [longestMs] = silent.sort((a, b) => b - a);
  if (longestMs === undefined) return [];
  const leftMs = Math.max(droppedAfterMs - longestMs, 60_000);
  return [
    {
      object: "nodes",
      message:
        `No report has come from ${counted(silent)} for up to ${roughDuration(longestMs)}. ` +
        `The images that ran there stay protected for at least ${roughDuration(leftMs)}.`,
      remedy,
    },
  ];
}

async function findDropped({ store }: Deps): Promise<Problem[]> {
  const all = await Array.fromAsync(allDroppedNodes(store));
  const returned = await withSnapshot(store, (reader) => hasReturned(reader, all));
  const dropped = all.filter((_, at) => !returned[at]);
  if (dropped.length === 0) return [];
  return [
    {
      object: "nodes",
      message:
        `After 7 days of silence, the registry has dropped ${counted(dropped)}. ` +
        "Retention and other rules may now delete the images that ran there.",
      remedy,
    },
  ];
}

function counted({ length }: readonly unknown[]): string {
  return `${length} ${length === 1 ? "node" : "nodes"}`;
}
