// Records the agents that have lost their supernodes. The registry sees their pulls only as a
// supernode's, so retention could not otherwise tell that one is cut off and still serves images.

import { type Env, errorMessage } from "@sampan/env";
import { onTicks, sleepUnlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { isStoreFailure } from "../../meta/outcome.ts";
import { changeLostAgents } from "../pulls/caches.store.ts";

const intervalMs = 5 * 60_000;

interface Agent {
  readonly id: string;
  readonly connected: boolean;
  readonly last_seen: string;
  readonly condition?: { readonly departure?: string };
}

export interface LostAgentsDeps {
  readonly store: Store;
  readP2p(): Promise<{ readonly nodes: readonly Agent[] }>;
}

export async function watchLostAgents(
  env: Env,
  { store, readP2p }: LostAgentsDeps,
  signal: AbortSignal,
): Promise<void> {
  let wasConnected = new Set<string>();
  while (await sleepUnlessAborted(onTicks(env.clock), intervalMs, signal)) {
    const { nodes } = await readP2p();
    const lost = nodes
      .filter(({ connected, condition }) => !connected && condition?.departure === "lost")
      .map(({ id, last_seen }) => [id, Date.parse(last_seen)] as const);
    const connected = nodes.filter((node) => node.connected).map(({ id }) => id);
    // An agent that is back gets one interval to send the reports that it saved.
    const returned = connected.filter((id) => wasConnected.has(id));
    wasConnected = new Set(connected);
    if (nodes.length === 0) continue;
    await changeLostAgents(store, { lost, returned, nowMs: env.clock.now() }).catch((error) => {
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot record disconnected agents; retrying", { error: errorMessage(error) });
    });
  }
}
