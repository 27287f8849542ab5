// An agent's input to the swarm's health checks: its own condition and its links to the supernodes.

import { hostname } from "node:os";
import type { Clock } from "@sampan/env";
import { authorityExpiresMs } from "@sampan/p2p/identity";
import type { SwarmView } from "@sampan/registry/swarm-health";
import type { RunningAgent } from "./open-agent.ts";

export function viewOfAgent(clock: Clock, running: RunningAgent): SwarmView {
  const { agent, member, piecesListen } = running;
  const identity = member.identity();
  const { version, isBypassing, isCacheFull } = agent.condition();
  const [aheadMs = 0] = agent.supernodes
    .map(({ link }) => -(link?.clockAheadMs ?? 0))
    .sort((a, b) => Math.abs(b) - Math.abs(a));
  const own = {
    id: identity.node,
    name: hostname(),
    address: piecesListen,
    connected: true,
    last_seen: new Date(clock.now()).toISOString(),
    condition: {
      version,
      bypassing: isBypassing,
      cache_full: isCacheFull,
      clock_ahead_seconds: Math.trunc(aheadMs / 1000),
    },
  };
  const readmit = `Run \`sampan swarm evict --undo ${identity.node}\` on the supernode, or stop this agent.`;
  const rejoin =
    "Start the supernode, and check both clocks. If it still refuses, join again with the " +
    "command that `sampan supernode token` prints.";
  const ifExpired = identity.expiresMs < clock.now() ? rejoin : undefined;
  const unreachable = agent.supernodes
    // Until the first dial ends, there is neither a link nor a failure.
    .filter(({ answers, failure, link }) => !answers && (failure !== null || link !== null))
    .map(({ address, failure, isEvicted }) => ({
      address,
      reason: failure ?? "it does not respond",
      remedy: isEvicted ? readmit : ifExpired,
    }));
  return { nodes: [own], supernodes: [], unreachable, caExpiresMs: authorityExpiresMs(identity) };
}
