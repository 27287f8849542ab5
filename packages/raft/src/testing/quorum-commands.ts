// Script commands that compute a quorum's result from each voter's response (`_` is none):
//
//   committed cfg=(1,2) [cfgj=(2,3)] idx=(10,_,12)
//   vote      cfg=(1,2) [cfgj=(2,3)] votes=(y,n,_)

import type { Index } from "../entry.ts";
import { sorted } from "../members/configuration.ts";
import type { PeerId } from "../members/peer-id.ts";
import { quorumIndex, quorumVote, type Voters } from "../members/quorum.ts";
import type { Command, Run } from "./script.ts";

const voteTexts = { pending: "VotePending", lost: "VoteLost", won: "VoteWon" } as const;

export function createQuorumWorld(): Run {
  return (command) => {
    const voters = { incoming: votersOf(command, "cfg"), outgoing: votersOf(command, "cfgj") };
    const said = new Map<PeerId, string>();
    const words = command.values.get(command.name === "vote" ? "votes" : "idx") ?? [];
    const all = [...new Set([...voters.incoming, ...voters.outgoing])];
    for (const [at, peer] of all.entries()) {
      const word = words[at] ?? "_";
      if (word !== "_") said.set(peer, word);
    }
    return command.name === "vote" ? voteOf(voters, said) : committedOf(voters, said);
  };
}

function votersOf({ values }: Command, key: string): Set<PeerId> {
  return new Set((values.get(key) ?? []).filter((word) => /^\d+$/.test(word)).map(Number));
}

function voteOf(voters: Voters, said: ReadonlyMap<PeerId, string>): string {
  const votes = new Map([...said].map(([peer, word]) => [peer, word === "y"]));
  const result = voteTexts[quorumVote(voters, votes)];
  const swapped = voteTexts[quorumVote(turned(voters), votes)];
  return swapped === result ? result : `${result}, but ${swapped} the other way round`;
}

function committedOf(voters: Voters, said: ReadonlyMap<PeerId, string>): string {
  const acked = (peer: PeerId): Index | null => {
    const word = said.get(peer);
    return word === undefined ? null : Number(word);
  };
  const index = quorumIndex(voters, acked);
  const swapped = quorumIndex(turned(voters), acked);
  const text = index === Number.POSITIVE_INFINITY ? "∞" : String(index);
  const doubt = swapped === index ? "" : ` or ${swapped}`;
  return plot(sorted(new Set([...voters.incoming, ...voters.outgoing])), acked) + text + doubt;
}

const turned = ({ incoming, outgoing }: Voters): Voters => {
  return { incoming: outgoing, outgoing: incoming };
};

/** Draws a bar for each peer. Its length is the number of peers with a lower index. */
function plot(peers: readonly PeerId[], acked: (peer: PeerId) => Index | null): string {
  if (peers.length === 0) return "<empty majority quorum>";
  const width = peers.length;
  const lines = peers.map((peer) => {
    const index = acked(peer);
    const behind = peers.filter((other) => (acked(other) ?? 0) < (index ?? 0)).length;
    const bar = index === null ? "?" : `${"x".repeat(behind)}>`;
    const place = String(index ?? 0).padStart(5);
    return `${bar.padEnd(width + 1)} ${place}    (id=${peer.toString(16)})\n`;
  });
  return `${" ".repeat(width)}    idx\n${lines.join("")}`;
}
