// Decides when an idle Raft group stops ticking. The leader announces it in a last heartbeat.

import type { Clock } from "@sampan/env";
import { type ConfState, type Message, newMessage, noPeer, type RaftNode } from "@sampan/raft";

/** The fixed fields of the heartbeat that starts hibernation. */
const hibernateHeartbeat: Omit<Message, "commit" | "from" | "term" | "to"> = {
  type: "heartbeat",
  index: 0,
  logTerm: 0,
  vote: noPeer,
  entries: [],
  snapshot: null,
  reject: false,
  rejectHint: 0,
  context: 0,
  responses: [],
};

export class Hibernation {
  readonly #clock: Clock;
  readonly #node: RaftNode;
  /** True while the group hibernates: all peers have the same log and the group is not ticked. */
  isHibernating = false;
  /** The monotonic time of the last request or message that woke the group. */
  #lastActiveMs: number;
  /** The monotonic time of the last append or heartbeat from a leader. */
  heardMs = 0;
  #silentTicks = 0;

  constructor(clock: Clock, node: RaftNode) {
    this.#clock = clock;
    this.#node = node;
    this.#lastActiveMs = clock.monotonic();
  }

  /** Records activity and ends hibernation. */
  wake(): void {
    this.isHibernating = false;
    this.#lastActiveMs = this.#clock.monotonic();
  }

  /**
   * Hibernates a leader that has been idle for `quietMs` if all peers have the same log. Returns
   * the final heartbeats to send to the followers, or an empty list if the group stays awake.
   */
  hibernateIfIdle(quietMs: number): readonly Message[] {
    if (this.#clock.monotonic() - this.#lastActiveMs < quietMs) return [];
    const { applied, commit, id, lastIndex, progress, role, term, transferee } = this.#node.status;
    if (role !== "leader" || transferee !== noPeer) return [];
    if (commit !== lastIndex || applied !== lastIndex) return [];
    const peers = [...progress];
    if (!peers.every(([, { match, state }]) => match === lastIndex && state === "replicate"))
      return [];
    this.#hibernate();
    return peers
      .filter(([peer]) => peer !== id)
      .map(([to]) => ({ ...hibernateHeartbeat, from: id, to, term, commit }));
  }

  /** Hibernates a follower along with its leader, if it has applied all of the leader's entries. */
  hibernateWith({ commit, from, term }: Message): void {
    const { applied, commit: own, lastIndex, leader, term: now } = this.#node.status;
    const hasAll = own === commit && lastIndex === commit && applied === commit;
    if (leader === from && now === term && hasAll) this.#hibernate();
  }

  hearLeader(): void {
    this.heardMs = this.#clock.monotonic();
    this.#silentTicks = 0;
  }

  /**
   * Call this at each tick, and send the messages that it returns. A voter that hears no leader, as
   * after a restart, wakes it with a pre-vote. A learner cannot campaign, so it asks the voters for a
   * read index instead, which every release understands. Its context is 0, which matches no read.
   */
  wakeSilentLeader({ learners, voters }: ConfState, electionTicks: number): readonly Message[] {
    this.#silentTicks += 1;
    if (this.#silentTicks % electionTicks !== 0) return [];
    const from = this.#node.status.id;
    return learners.includes(from)
      ? voters.map((to) => newMessage("read-index", to, { from }))
      : [];
  }

  #hibernate(): void {
    this.isHibernating = true;
    this.#node.resetBackoff();
  }
}
