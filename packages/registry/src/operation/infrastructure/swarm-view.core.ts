// The part of the swarm that one process can see, which is the input of the swarm's health checks.

import type { ApiP2pNode, ApiSupernode, ApiSupernodeState } from "../../base/index.ts";

export type ViewedNode = Omit<ApiP2pNode, "zone" | "received_bytes">;

export interface UnreachableSupernode {
  readonly address: string;
  readonly reason: string;
  /** Replaces the usual remedy. */
  readonly remedy?: string | undefined;
}

export interface SwarmView {
  readonly nodes: readonly ViewedNode[];
  readonly supernodes: readonly Pick<
    ApiSupernode,
    "address" | "version" | "cache_full" | "ca" | "unlisted_sources" | "allows_unlisted_sources"
  >[];
  readonly unreachable: readonly UnreachableSupernode[];
  /** Infinity if no node reports it. */
  readonly caExpiresMs: number;
}

const tokenRemedy = "Give the registry and the supernode the same `--preheat-token-file FILE`.";

export function viewOfSupernodes(
  states: readonly ApiSupernodeState[],
  nodes: readonly ViewedNode[],
): SwarmView {
  const up = states.flatMap(({ status }) => status ?? []);
  const inState = (wanted: ApiSupernodeState["state"]): UnreachableSupernode[] =>
    states.flatMap(({ state, url, error = state }) =>
      state === wanted && url !== undefined ? { address: new URL(url).host, reason: error } : [],
    );
  const down = inState("down");
  const missed = up.flatMap(({ address: from, unreachable_supernodes: others = [] }) =>
    others.map((address) => ({ address, reason: `the supernode ${from} cannot connect to it` })),
  );
  const refused = inState("refused").map((each) => ({ ...each, remedy: tokenRemedy }));
  const expiries = up.map(({ ca_expiry_time: time = "" }) => Date.parse(time));
  return {
    nodes,
    supernodes: up,
    // Supernodes reach each other at another port, so one that is down would be listed twice.
    unreachable: [...(down.length > 0 ? down : missed), ...refused],
    caExpiresMs: Math.min(...expiries.filter(Number.isFinite)),
  };
}
