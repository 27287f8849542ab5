// Finds damage in a blob that a supernode sends without checking it (`HeldBlob.recheck`).
//
// No message reports a wrong piece. An agent of any release that gets one from a supernode leaves its
// swarms, and enters them again soon after. The supernode therefore hashes what it has sent to an agent that
// leaves, unless the agent has announced it or reported the whole blob.
// No agent can make it hash more than it sends.

import { PieceSet, type SwarmNumber } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { MessageOf } from "../wire/messages.ts";
import type { PeerSession, TransferHost } from "./peer-session.ts";

interface SendingSwarm extends Pick<TransferHost, "keepOpen"> {
  readonly number: SwarmNumber;
  readonly held: HeldBlob;
  readonly sessions: ReadonlyMap<unknown, PeerSession>;
  leave(): void;
}

/**
 * In a large swarm, members announce nothing to a complete supernode. Their progress counts only the pieces
 * that they have accepted, so a member that reports the whole blob has no wrong piece to leave over.
 */
export function noteProgress({ sent, swarm }: PeerSession, progress: MessageOf<"progress">): void {
  if (progress.fromPeers + progress.fromSupernode + progress.fromSource < swarm.held.bytes) return;
  for (const piece of [...sent]) sent.delete(piece);
}

/** If the blob is damaged, this ends its downloads and leaves the swarm. Never rejects. */
export async function recheckSent(swarm: SendingSwarm, session: PeerSession): Promise<void> {
  const { held, number: channel } = swarm;
  if (held.recheck === undefined) return;
  const pieces = [...session.sent].filter((piece) => !session.claim?.have.has(piece));
  for (const piece of pieces) session.sent.delete(piece);
  if (pieces.length === 0 || (await swarm.keepOpen(held.recheck(pieces)))) return;

  const { bytes, digest } = held;
  const have = new PieceSet(held.have.length).toBytes();
  for (const link of new Set([session, ...swarm.sessions.values()].map(({ peer }) => peer.link))) {
    // An agent ignores `void` outside a session, and any of them may have just left.
    link.send({ type: "enter", channel, digest, bytes, ticket: new Uint8Array(0), have });
    link.send({ type: "void", channel });
    link.send({ type: "leave", channel });
  }
  swarm.leave();
}
