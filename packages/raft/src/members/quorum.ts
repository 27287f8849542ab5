// Quorum calculations (commit index, vote result) for simple and joint configurations.

import type { Index } from "../entry.ts";
import type { PeerId } from "./peer-id.ts";

export type VoteResult = "pending" | "lost" | "won";

/** `outgoing` is empty unless the configuration is joint: then each decision needs both majorities. */
export interface Voters {
  readonly incoming: ReadonlySet<PeerId>;
  readonly outgoing: ReadonlySet<PeerId>;
}

/** Returns the index that a peer has acknowledged, or null if it has acknowledged none. */
export type Acked = (peer: PeerId) => Index | null;

/** Returns Infinity if there are no voters, so an empty half of a configuration blocks nothing. */
export function majorityIndex(voters: ReadonlySet<PeerId>, acked: Acked): Index {
  if (voters.size === 0) return Number.POSITIVE_INFINITY;
  // This is an insertion sort, in descending order. For so few items, `sort` takes several times as long.
  const indexes: Index[] = [];
  for (const peer of voters) {
    const index = acked(peer) ?? 0;
    let at = indexes.length;
    for (; at > 0 && (indexes[at - 1] as Index) < index; at--)
      indexes[at] = indexes[at - 1] as Index;
    indexes[at] = index;
  }
  return indexes[Math.floor(voters.size / 2)] ?? 0;
}

export function quorumIndex({ incoming, outgoing }: Voters, acked: Acked): Index {
  return Math.min(majorityIndex(incoming, acked), majorityIndex(outgoing, acked));
}

/** A vote among no voters is won. */
export function majorityVote(
  voters: ReadonlySet<PeerId>,
  votes: ReadonlyMap<PeerId, boolean>,
): VoteResult {
  let granted = 0;
  let open = 0;
  for (const peer of voters) {
    const vote = votes.get(peer);
    if (vote === undefined) open += 1;
    else if (vote) granted += 1;
  }
  const needed = voters.size === 0 ? 0 : Math.floor(voters.size / 2) + 1;
  if (granted >= needed) return "won";
  return granted + open >= needed ? "pending" : "lost";
}

export function quorumVote(
  { incoming, outgoing }: Voters,
  votes: ReadonlyMap<PeerId, boolean>,
): VoteResult {
  const results = [majorityVote(incoming, votes), majorityVote(outgoing, votes)];
  if (results.includes("lost")) return "lost";
  return results.includes("pending") ? "pending" : "won";
}
