// Reports the nodes that have stopped reporting what they run. Each check has one finding for all nodes,
// because a lost supernode silences thousands.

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

const namesMax = 5;
const intervalMs = 300_000;
const forget = "`sampan running forget NODE`, or `sampan running forget --silent` for all";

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
  const silent: { name: string; silentMs: number }[] = [];
  for await (const { name, images, silentMs } of timedNodes(env.clock, store))
    if (images > 0 && silentMs >= silentAfterMs) silent.push({ name, silentMs });
  const [longest] = silent.sort((a, b) => b.silentMs - a.silentMs);
  if (longest === undefined) return [];
  const leftMs = Math.max(droppedAfterMs - longest.silentMs, 60_000);
  return [
    {
      object: "nodes",
      message:
        `No report has come from ${listed(silent)} for up to ${roughDuration(longest.silentMs)}. ` +
        `The images that ran there stay protected for at least ${roughDuration(leftMs)}.`,
      remedy: `Start the agent or the reporter. If a node is gone for good, run ${forget}.`,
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
        `After 7 days of silence, the registry has dropped ${listed(dropped)}. ` +
        "Retention and other rules may now delete the images that ran there.",
      remedy: `Start the agent or the reporter. If a node is gone for good, run ${forget}.`,
    },
  ];
}

function listed(nodes: readonly { readonly name: string }[]): string {
  const names = nodes.slice(0, namesMax).map(({ name }) => JSON.stringify(name));
  const more = nodes.length > namesMax ? ` and ${nodes.length - namesMax} more` : "";
  return `the ${nodes.length === 1 ? "node" : "nodes"} ${names.join(", ")}${more}`;
}
