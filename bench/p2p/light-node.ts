// Joins a cluster and connects to its supernode, without the rest of an agent.

import type { Env } from "@sampan/env";
import { type JoinOptions, joinCluster } from "@sampan/p2p/identity";
import { createDialer, type Link } from "@sampan/p2p/wire";

export async function linkLightNode(env: Env, join: JoinOptions, name: string): Promise<Link> {
  const member = await joinCluster(env, join);
  // The node serves nothing, so it advertises an unused port.
  const introduction = () => ({ name, address: ":9", zone: "" });
  const dialer = createDialer(env, () => member.identity(), introduction);
  return await dialer.dial(join.address, { role: "supernode" }, new AbortController().signal);
}
