// A minimal tracker that returns every known peer, and the matching agent-side handler.

import type { PeerAddress } from "../../wire/messages.ts";
import type { ExchangeDeps } from "../exchange.ts";

export const introduceAll: ExchangeDeps["word"] = (membership, link, word) => {
  if (word.type === "peers") membership.addPeers(word.peers);
  if (word.type === "grant-source") membership.allowSource(word.pieces);
  if (word.type !== "seek") return;
  const peers: PeerAddress[] = [];
  for (const { link: other } of membership.neighbours()) {
    const { address, zone } = other.hello;
    if (other !== link) peers.push({ node: other.node, address, zone });
  }
  membership.send(link, { type: "peers", peers, rarest: [] });
};
