// Converts regions between core's types and the metapb messages used on the wire and on disk.

import type { Peer, PeerRole, Region } from "../core/index.ts";
import type { Draft } from "../proto/codec.ts";
import * as metapb from "../proto/metapb.ts";

const roles = {
  voter: metapb.PeerRole.voter,
  learner: metapb.PeerRole.learner,
  "incoming-voter": metapb.PeerRole.incomingVoter,
  "demoting-voter": metapb.PeerRole.demotingVoter,
} as const satisfies Record<PeerRole, number>;

export function toRegionMessage(region: Region): Draft<metapb.Region> & { readonly id: bigint } {
  return {
    id: BigInt(region.id),
    startKey: region.startKey,
    endKey: region.endKey ?? Buffer.alloc(0),
    regionEpoch: {
      confVer: BigInt(region.epoch.confVersion),
      version: BigInt(region.epoch.version),
    },
    peers: region.peers.map(toPeerMessage),
  };
}

export function toPeerMessage(peer: Peer): Draft<metapb.Peer> {
  return { id: BigInt(peer.id), storeId: BigInt(peer.storeId), role: roles[peer.role] };
}

export function fromRegionMessage(message: metapb.Region): Region {
  return {
    id: Number(message.id),
    startKey: message.startKey,
    endKey: message.endKey.length === 0 ? null : message.endKey,
    epoch: {
      confVersion: Number(message.regionEpoch?.confVer ?? 0n),
      version: Number(message.regionEpoch?.version ?? 0n),
    },
    peers: message.peers.map(fromPeerMessage),
  };
}

function fromPeerMessage(message: metapb.Peer): Peer {
  return { id: Number(message.id), storeId: Number(message.storeId), role: roleOf(message.role) };
}

function roleOf(role: number): PeerRole {
  if (role === roles.learner) return "learner";
  if (role === roles["incoming-voter"]) return "incoming-voter";
  return role === roles["demoting-voter"] ? "demoting-voter" : "voter";
}
