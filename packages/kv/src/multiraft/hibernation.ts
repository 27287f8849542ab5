// Decides when a Raft group stops ticking, and whether it must start again.
//
// A leader hibernates once all peers have its log, other than those whose nodes are down or stuck. It
// announces that in a last heartbeat, and the followers hibernate with it. A peer without a leader
// hibernates while too many nodes are down to elect one, or while it is stuck itself. A peer wakes for
// any request or message that could change its term, role or log, unless it drops that message.

import type { Clock } from "@sampan/env";
import {
  type ConfState,
  type Message,
  newMessage,
  noPeer,
  type PeerId,
  type RaftNode,
} from "@sampan/raft";
import type { GroupId } from "./group-records.ts";

/** A node that is `stuck` answers, but takes no entries, because its disk is full or hung. */
export type NodeState = "up" | "stuck" | "down";

/** What the groups of one node share. */
export interface HibernationDeps {
  readonly clock: Clock;
  readonly stateOf: (group: GroupId, peer: PeerId) => NodeState;
  readonly onChange: (group: GroupId) => void;
}

/** A peer looks for a quorum for this long. Meanwhile its store asks PD whether it was removed. */
const leaderlessMsMax = 10_000;

export class Hibernation {
  readonly #deps: HibernationDeps;
  readonly #id: GroupId;
  readonly #node: RaftNode;
  /** An `unstarted` group was found on the disk, and waits for its turn to look for its leader. */
  #state: "awake" | "hibernating" | "unstarted" = "awake";
  /** These times are monotonic. */
  #changedMs: number;
  #lastActiveMs: number;
  #heardMs: number;
  #silentTicks = 0;
  /** The leader's last heartbeat before it hibernated, until this peer has followed it. */
  #announcement: Message | null = null;
  /**
   * True if this peer has had neither a leader nor a quorum since it last woke. The others may still
   * take it for their leader, so it must wake them when they return, even if it is stuck.
   */
  #wasCutOff = false;

  constructor(deps: HibernationDeps, id: GroupId, node: RaftNode) {
    this.#deps = deps;
    this.#id = id;
    this.#node = node;
    this.#changedMs = deps.clock.monotonic();
    this.#lastActiveMs = this.#changedMs;
    this.#heardMs = this.#changedMs;
  }

  get isHibernating(): boolean {
    return this.#state !== "awake";
  }

  /** When the group last woke or began to hibernate. */
  get changedMs(): number {
    return this.#changedMs;
  }

  /** Since when an awake peer has had no append or heartbeat from a leader. */
  get unheardSinceMs(): number {
    return Math.max(this.#heardMs, this.#changedMs);
  }

  /** True if the group has a leader, and the leader has not left a peer behind. */
  get isSettled(): boolean {
    const { leader, progress } = this.#node.status;
    return leader !== noPeer && [...progress.keys()].every((peer) => this.#hasWholeLog(peer));
  }

  /** True if the group has something to do, given the nodes that are down now. */
  get hasWork(): boolean {
    const { leader, progress, role } = this.#node.status;
    if (leader === noPeer) {
      if (this.#state === "unstarted") return true;
      return this.#wasCutOff ? this.#hasQuorum() : this.#needsLeader();
    }
    if (role !== "leader") return this.#isDown(leader);
    for (const [peer, { state }] of progress) {
      if (state === "snapshot" || this.#awaits(peer)) return true;
    }
    // The leader must step down: its own keepalives may still arrive, and its followers would sleep on.
    return !this.#hasQuorum();
  }

  /** Returns false for the few messages that must neither wake this peer nor keep it awake. */
  isActivity({ from, term, type }: Message): boolean {
    // The last heartbeat before hibernation gets responses too.
    if (type === "heartbeat-response")
      return this.isHibernating && !(term === this.#node.status.term && this.#hasWholeLog(from));
    // Peers without a quorum would keep each other awake.
    if (type === "pre-vote" || type === "pre-vote-response")
      return this.#node.status.leader !== noPeer || this.#hasQuorum();
    return true;
  }

  /** Always false on a follower, which does not track the other peers. */
  #hasWholeLog(peer: PeerId): boolean {
    const { lastIndex, progress } = this.#node.status;
    const known = progress.get(peer);
    return known?.match === lastIndex && known.state === "replicate";
  }

  /** Returns true if this leader must stay awake until the peer has caught up. */
  #awaits(peer: PeerId): boolean {
    return !this.#hasWholeLog(peer) && !this.#isDown(peer) && !this.#canLeaveBehind(peer);
  }

  /** Returns true for a message that a hibernating peer drops. */
  ignores(message: Message): boolean {
    const { from, type } = message;
    // A pre-vote response can change the term, which only an awake peer may do. The peer asks again
    // when it wakes.
    if (type === "pre-vote-response") return this.isHibernating && !this.isActivity(message);
    // Drop the messages with which a stuck peer looks for the leader that has left it behind.
    if (this.#state !== "hibernating" || (type !== "pre-vote" && type !== "read-index"))
      return false;
    const { leader } = this.#node.status;
    if (leader === noPeer || leader === from) return false;
    return this.#canLeaveBehind(from) && !this.#hasWholeLog(from) && !this.hasWork;
  }

  /** Records activity and ends hibernation. */
  wake(): void {
    this.#lastActiveMs = this.#deps.clock.monotonic();
    this.#announcement = null;
    if (this.#state !== "awake") this.#become("awake");
  }

  /** Puts off the start of a group that was just opened, unless it has entries to apply. */
  postpone(): void {
    const { applied, commit } = this.#node.status;
    if (applied === commit) this.#become("unstarted");
  }

  /** Call this at each tick. Returns the last heartbeats of a leader that begins to hibernate. */
  hibernateIfIdle(quietMs: number): readonly Message[] {
    const idleMs = this.#deps.clock.monotonic() - this.#lastActiveMs;
    if (idleMs < quietMs && this.#announcement === null) return [];
    const { applied, commit, id, lastIndex, leader, progress, term, transferee } =
      this.#node.status;
    if (applied !== commit) return [];
    if (leader === id) {
      if (transferee !== noPeer || commit !== lastIndex || this.hasWork) return [];
      this.#become("hibernating");
      // A peer that lacks entries would take this commit index as proof that it has lost them.
      return [...progress.keys()]
        .filter((peer) => peer !== id && this.#hasWholeLog(peer))
        .map((to) => newMessage("heartbeat", to, { from: id, term, commit }));
    }
    this.#wasCutOff ||= leader === noPeer && !this.#hasQuorum();
    if (this.#mayFollow(this.#announcement)) this.#become("hibernating");
    else if (idleMs >= leaderlessMsMax && !this.#needsLeader()) {
      this.#node.forgetLeader();
      this.#become("hibernating");
    }
    return [];
  }

  /** Records that the leader hibernates. This peer follows once it has applied all entries. */
  announce(heartbeat: Message): void {
    this.#announcement = heartbeat;
  }

  hearLeader(): void {
    this.#heardMs = this.#deps.clock.monotonic();
    this.#silentTicks = 0;
  }

  /**
   * Lets a follower vote at once if its leader's node is down and the lease has ended. Raft counts the
   * lease in ticks, which a hibernating peer does not get.
   */
  forgetLostLeader(electionMs: number): void {
    const hasLeaseEnded = this.#deps.clock.monotonic() - this.#heardMs > electionMs;
    if (hasLeaseEnded && this.#isDown(this.#node.status.leader)) this.#node.forgetLeader();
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

  #mayFollow(heartbeat: Message | null): boolean {
    const { commit, lastIndex, leader, term } = this.#node.status;
    if (heartbeat?.from !== leader || heartbeat.term !== term) return false;
    return heartbeat.commit === commit && lastIndex === commit && !this.hasWork;
  }

  #isDown(peer: PeerId): boolean {
    return this.#deps.stateOf(this.#id, peer) === "down";
  }

  #needsLeader(): boolean {
    return this.#hasQuorum() && !this.#canLeaveBehind(this.#node.status.id);
  }

  /** Returns true if the peer is stuck, and the healthy peers are a quorum. */
  #canLeaveBehind(peer: PeerId): boolean {
    const stateOf = (each: PeerId) => this.#deps.stateOf(this.#id, each);
    return stateOf(peer) === "stuck" && this.#hasQuorum((each) => stateOf(each) !== "up");
  }

  #hasQuorum(isOut = (peer: PeerId) => this.#isDown(peer)): boolean {
    const { incoming, outgoing } = this.#node.status.configuration;
    return [incoming, outgoing].every((voters) => {
      return voters.size === 0 || 2 * [...voters].filter(isOut).length < voters.size;
    });
  }

  #become(state: "awake" | "hibernating" | "unstarted"): void {
    this.#state = state;
    this.#changedMs = this.#deps.clock.monotonic();
    this.#announcement = null;
    if (state === "hibernating") this.#node.resetBackoff();
    else this.#wasCutOff = false;
    this.#deps.onChange(this.#id);
  }
}
