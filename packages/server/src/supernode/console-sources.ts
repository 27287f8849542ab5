// What the console of a lone supernode shows. Its port has no login, so the pages have no more names than
// `/swarms`, `/nodes` and `/findings` there.

import type { Clock, Env } from "@sampan/env";
import { checkFailed, clockLeap } from "@sampan/env/health";
import type { P2pSource } from "@sampan/registry";
import type { ConsoleDeps } from "@sampan/registry/console";
import type { ApiP2pNode } from "@sampan/registry/schema";
import { swarmChecks } from "@sampan/registry/swarm-health";
import { statusForVisitors } from "../admin/hidden-names.ts";
import { historySourceOf } from "../history/history-source.ts";
import type { SwarmMonitor } from "../roles/swarm-monitor.ts";
import { createP2pSource } from "./p2p-source.ts";
import { createVisitorRollOutSource } from "./roll-out-source.ts";
import type { RunningSupernode } from "./running-supernode.ts";

/** However many pages are open, the supernode lists its nodes and swarms only once in this time. */
const freshMs = 1_000;
const shortIdChars = 12;

export function describeConsole(
  env: Env,
  supernode: RunningSupernode,
  monitor: Pick<SwarmMonitor, "report">,
): ConsoleDeps {
  const checks = [...swarmChecks, clockLeap, checkFailed];
  const titles = Object.fromEntries(checks.map(({ name, title = name }) => [name, title]));
  return {
    part: "supernode",
    sources: {
      p2p: createVisitorP2pSource(env.clock, supernode),
      rollOuts: createVisitorRollOutSource(env, supernode),
      history: { swarm: historySourceOf(supernode.history) },
    },
    health: async () => ({
      ...(await monitor.report()),
      mutes: [],
      checks: Object.keys(titles),
      titles,
    }),
  };
}

/** Names are removed here, before the routes filter or sort by them. */
function createVisitorP2pSource(clock: Clock, supernode: RunningSupernode): P2pSource {
  const visible = { ...supernode, status: () => statusForVisitors(supernode) };
  const source = createP2pSource(() => visible);
  return {
    status: reused(clock, () => {
      const { supernode: summary } = source.status();
      if (summary === undefined) return {};
      // A rotation names the nodes that it waits for, whether or not they are connected.
      const { ca: _ca, ...shown } = summary;
      return { supernode: shown };
    }),
    nodes: reused(clock, () => source.nodes().map(nodeForVisitors)),
    downloads: reused(clock, source.downloads),
  };
}

/** `/nodes` lists only the connected nodes, and not their zones. */
function nodeForVisitors(node: ApiP2pNode): ApiP2pNode {
  const departed = node.connected ? {} : { name: node.id.slice(0, shortIdChars), address: "" };
  return { ...node, zone: "", ...departed };
}

function reused<Value>(clock: Clock, read: () => Value): () => Value {
  let latest: { readonly value: Value } | null = null;
  return () => {
    if (latest === null) {
      latest = { value: read() };
      clock.timer(freshMs, () => {
        latest = null;
      });
    }
    return latest.value;
  };
}
