// Measures how long each node takes to acknowledge an append, whatever the group. One append to each node
// is timed at a time.

import type { Clock } from "@sampan/env";
import type { Index, Message, PeerId } from "@sampan/raft";
import type { GroupId } from "./group-records.ts";

/** Returns the ID of the node that has a peer. */
export type NodeOf = (group: GroupId, peer: PeerId) => number;

/** An append without a response for this long counts as lost, and the next one is timed. */
const lostAfterMs = 1_000;

interface NodeTimes {
  /** A moving average, in which the newest time counts half. */
  meanMs: number;
  timed: { readonly group: GroupId; readonly last: Index; readonly sentMs: number } | null;
}

export class AckTimes {
  readonly #clock: Clock;
  readonly #nodeOf: NodeOf;
  readonly #nodes = new Map<number, NodeTimes>();

  constructor(clock: Clock, nodeOf: NodeOf) {
    this.#clock = clock;
    this.#nodeOf = nodeOf;
  }

  sent(group: GroupId, { entries, index, to }: Message): void {
    const node = this.#timesOf(group, to);
    const nowMs = this.#clock.monotonic();
    if (node.timed !== null) {
      if (nowMs - node.timed.sentMs < lostAfterMs) return;
      node.meanMs = lostAfterMs;
    }
    node.timed = { group, last: index + entries.length, sentMs: nowMs };
  }

  acknowledged(group: GroupId, { from, index, reject }: Message): void {
    const node = this.#timesOf(group, from);
    const { timed } = node;
    if (timed?.group !== group || (index < timed.last && !reject)) return;
    node.meanMs = (node.meanMs + this.#clock.monotonic() - timed.sentMs) / 2;
    node.timed = null;
  }

  /** Returns the time to expect of a peer's node. It grows while the node does not respond. */
  expectedMs(group: GroupId, peer: PeerId): number {
    const { meanMs, timed } = this.#timesOf(group, peer);
    return timed === null ? meanMs : Math.max(meanMs, this.#clock.monotonic() - timed.sentMs);
  }

  #timesOf(group: GroupId, peer: PeerId): NodeTimes {
    const id = this.#nodeOf(group, peer);
    let node = this.#nodes.get(id);
    if (node === undefined) {
      node = { meanMs: 0, timed: null };
      this.#nodes.set(id, node);
    }
    return node;
  }
}
