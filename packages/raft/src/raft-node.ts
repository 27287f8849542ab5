// The public API of one Raft peer (etcd's RawNode). It takes ticks, messages and proposals; `ready`
// returns the work to do and `advance` confirms it. It never blocks and does no IO.

import { assert } from "@sampan/env";
import { startElection, tickElection } from "./election.ts";
import { type Entry, emptyProposal, type Index, type Term } from "./entry.ts";
import { propose, read, reportSnapshot, reportUnreachable, tickLeader } from "./leader.ts";
import type { HardState } from "./log/storage.ts";
import type { ConfChange } from "./members/conf-change.ts";
import type { Configuration, ConfState } from "./members/configuration.ts";
import { noPeer, type PeerId } from "./members/peer-id.ts";
import type { Progress } from "./members/progress.ts";
import { applyChange } from "./membership.ts";
import { isResponse, isStorageThread, type Message, newMessage } from "./message.ts";
import type { RaftOptions } from "./options.ts";
import { Raft } from "./raft.ts";
import {
  appendResponse,
  appendWork,
  applyResponse,
  applyWork,
  isEmpty,
  isSame,
  needsSync,
  type Ready,
  type SoftState,
} from "./ready.ts";
import { sendAppend } from "./replication.ts";
import { step } from "./step.ts";

/** Why a proposal or message was rejected. A rejection changes no state. */
export type Rejection =
  /** There is no leader, or it is overloaded or transferring leadership. Retry later. */
  | "proposal-dropped"
  /** The message is a response from a peer that is not in the group. */
  | "unknown-peer"
  /** The message type may come only from the local storage threads. */
  | "local-message";

export interface RaftStatus extends SoftState {
  readonly id: PeerId;
  readonly term: Term;
  readonly vote: PeerId;
  /** Includes entries that are not yet persisted. */
  readonly lastIndex: Index;
  readonly commit: Index;
  readonly applied: Index;
  readonly transferee: PeerId;
  readonly configuration: Configuration;
  /** Empty except at the leader. The map is live, so read it immediately. */
  readonly progress: ReadonlyMap<PeerId, Progress>;
}

const noProgress: ReadonlyMap<PeerId, Progress> = new Map();

export function createRaft(options: RaftOptions): RaftNode {
  return new RaftNode(options);
}

export class RaftNode {
  readonly #raft: Raft;
  readonly #isAsync: boolean;
  #softState: SoftState;
  #hardState: HardState;
  /** The last Ready's messages to this peer itself, which `advance` delivers. */
  #answers: Message[] | null = null;

  constructor(options: RaftOptions) {
    this.#raft = new Raft(options);
    this.#isAsync = this.#raft.settings.asyncStorageWrites;
    this.#softState = this.#softStateNow;
    this.#hardState = this.#raft.hardState;
  }

  // hot path
  get status(): RaftStatus {
    const raft = this.#raft;
    const { configuration, progress } = raft.members;
    return {
      id: raft.id,
      leader: raft.leader,
      role: raft.role,
      term: raft.term,
      vote: raft.vote,
      lastIndex: raft.log.lastIndex,
      commit: raft.log.committed,
      applied: raft.log.applied,
      transferee: raft.transferee,
      configuration,
      progress: raft.role === "leader" ? progress : noProgress,
    };
  }

  /**
   * Advances the logical clock by one tick. The caller chooses the length of a tick. The ticks that a
   * busy caller has missed count towards the next heartbeat, which the other peers expect on time. They
   * count towards no timeout, because the messages of that time may still be unread.
   */
  tick(missedTicks = 0): void {
    this.#raft.backoff.tick(this.#raft.leader !== noPeer);
    if (this.#raft.role === "leader") tickLeader(this.#raft, missedTicks);
    else tickElection(this.#raft);
  }

  /** Restores the usual timeouts. Call it before the ticks of a healthy group stop. */
  resetBackoff(): void {
    this.#raft.backoff.reset();
  }

  campaign(): void {
    startElection(this.#raft);
  }

  propose(data: Uint8Array): Rejection | null {
    return this.proposeAll([data]);
  }

  /** Proposes all or none, as consecutive entries that are sent to each peer together. */
  proposeAll(data: readonly Uint8Array[]): Rejection | null {
    return this.#propose(data.map((each) => ({ data: each, change: null })));
  }

  proposeChange(change: ConfChange): Rejection | null {
    return this.#propose([{ ...emptyProposal, change }]);
  }

  /** Call this for each committed change, in log order, unless the state machine rejects it. */
  applyChange(change: ConfChange): ConfState {
    return applyChange(this.#raft, change);
  }

  /** Handles a message from another peer or from a local storage thread. */
  step(message: Message): Rejection | null {
    const { from, type } = message;
    if (!isStorageThread(from) && type.startsWith("storage-")) return "local-message";
    if (isResponse(type) && !this.#raft.members.progress.has(from)) return "unknown-peer";
    return step(this.#raft, message) ? null : "proposal-dropped";
  }

  /** Requests a read index. It arrives in `readStates` with `context`; a leader change drops it. */
  readIndex(context: number): void {
    const request = newMessage("read-index", noPeer, { context });
    if (this.#raft.role === "leader") read(this.#raft, request);
    else step(this.#raft, request);
  }

  transferLeader(to: PeerId): void {
    step(this.#raft, newMessage("transfer-leader", noPeer, { from: to }));
  }

  /** Lets a follower grant votes immediately. Call it if the leader is known to be down. */
  forgetLeader(): void {
    const { emit, leader, role, settings, term } = this.#raft;
    if (role !== "follower") return;
    if (settings.readsByLease) emit({ type: "leader-not-forgotten" });
    else if (leader !== noPeer) {
      emit({ type: "leader-forgotten", leader, term });
      this.#raft.leader = noPeer;
    }
  }

  /**
   * Commits the log up to `index` without a quorum. This gives up Raft's guarantees, so it is only
   * for a group whose quorum is lost for good.
   */
  forceCommit(index: number): void {
    this.#raft.log.commitTo(index);
  }

  reportUnreachable(peer: PeerId): void {
    if (this.#raft.role === "leader") reportUnreachable(this.#raft, peer);
  }

  /**
   * Stops or resumes a leader's appends and snapshots to a peer, such as one whose disk is full. The
   * peer still gets heartbeats. While it is held and behind, its progress is in the probe state.
   */
  holdAppends(peer: PeerId, isHeld: boolean): void {
    const { log, members, role } = this.#raft;
    const progress = members.progress.get(peer);
    if (role !== "leader" || progress === undefined) return;
    progress.isHeld = isHeld;
    if (isHeld && progress.state === "replicate" && progress.next <= log.lastIndex)
      progress.probe();
  }

  /** Sends a peer the entries that the storage could not return before. */
  sendEntries(peer: PeerId): void {
    while (this.#raft.role === "leader" && sendAppend(this.#raft, peer, "entries"));
  }

  reportSnapshot(peer: PeerId, hasArrived: boolean): void {
    if (this.#raft.role === "leader") reportSnapshot(this.#raft, peer, hasArrived);
  }

  get hasReady(): boolean {
    const { hardState, log, messages, messagesAfterAppend, readStates } = this.#raft;
    return (
      messages.length > 0 ||
      messagesAfterAppend.length > 0 ||
      readStates.length > 0 ||
      log.tail.unsent < log.tail.start + log.tail.count ||
      log.tail.nextSnapshot() !== null ||
      log.hasNextCommitted(!this.#isAsync) ||
      !this.#isSoftStateOld ||
      (!isEmpty(hardState) && !isSame(hardState, this.#hardState))
    );
  }

  /** Returns the pending work. Each Ready must be handled in order, followed by `advance`. */
  ready(): Ready {
    assert(this.#answers === null, "raft: `advance` was not called for the previous Ready");
    const raft = this.#raft;
    const { hardState, log } = raft;
    const entries = log.tail.nextEntries();
    const before = this.#hardState;
    const ready = {
      softState: this.#isSoftStateOld ? null : this.#softStateNow,
      hardState: isSame(hardState, before) || isEmpty(hardState) ? null : hardState,
      readStates: raft.readStates,
      entries,
      snapshot: log.tail.nextSnapshot(),
      committedEntries: log.nextCommitted(!this.#isAsync),
      messages: raft.messages,
      mustSync: needsSync(hardState, before, entries.length),
    };
    for (const message of this.#messagesOfDisk(ready)) ready.messages.push(message);
    this.#accept(ready);
    return ready;
  }

  /** Overrides the randomized election timeout, in ticks, until the next role change. */
  set electionTimeout(ticks: number) {
    this.#raft.electionTimeout = ticks;
  }

  /** Sets for how many election timeouts a leader waits for a quorum. It must be 1 with `readsByLease`. */
  set quorumTimeouts(count: number) {
    this.#raft.quorumTimeouts = count;
  }

  /** Confirms that the last Ready has been written, sent and applied. */
  advance(): void {
    assert(!this.#isAsync, "raft: `advance` must not be called with asynchronous storage writes");
    const answers = this.#answers ?? [];
    this.#answers = null;
    for (const answer of answers) step(this.#raft, answer);
  }

  get #softStateNow(): SoftState {
    return { leader: this.#raft.leader, role: this.#raft.role };
  }

  get #isSoftStateOld(): boolean {
    const { leader, role } = this.#softState;
    return leader === this.#raft.leader && role === this.#raft.role;
  }

  #propose(proposals: readonly Pick<Entry, "data" | "change">[]): Rejection | null {
    if (this.#raft.role === "leader") {
      return propose(this.#raft, proposals) ? null : "proposal-dropped";
    }
    // The leader assigns index and term.
    const entries = proposals.map((proposal) => ({ index: 0, term: 0, ...proposal }));
    const message = newMessage("propose", noPeer, { from: this.#raft.id, entries });
    return step(this.#raft, message) ? null : "proposal-dropped";
  }

  /**
   * With async writes, returns storage messages that carry the responses. Otherwise returns the
   * responses themselves, since the caller persists a Ready before it sends its messages.
   */
  #messagesOfDisk(work: Ready): readonly Message[] {
    const raft = this.#raft;
    if (!this.#isAsync) return raft.messagesAfterAppend.filter(({ to }) => to !== raft.id);
    const messages = [appendWork(raft, work), applyWork(raft, work.committedEntries)];
    return messages.filter((message) => message !== null);
  }

  #accept({ committedEntries, hardState, snapshot, softState }: Ready): void {
    const raft = this.#raft;
    if (!this.#isAsync) {
      const own = raft.messagesAfterAppend.filter(({ to }) => to === raft.id);
      const answers = [
        ...own,
        appendResponse(raft, snapshot),
        applyResponse(raft, committedEntries),
      ];
      this.#answers = answers.filter((answer) => answer !== null);
    }
    this.#softState = softState ?? this.#softState;
    this.#hardState = hardState ?? this.#hardState;
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.tail.handedOut();
    raft.log.applyingNow(committedEntries, !this.#isAsync);
  }
}
