// This node's peer of one Raft group: its pending proposals and reads, its lease and its apply
// state.

import { type Clock, type Env, IoError } from "@sampan/env";
import {
  type ConfChange,
  type ConfState,
  createRaft,
  type Entry,
  type EntryId,
  type Index,
  type Message,
  noPeer,
  type RaftNode,
  type RaftSettings,
  type ReadState,
  type Rejection,
  type Term,
} from "@sampan/raft";
import type { Engine } from "../engine/engine.ts";
import { type AppliedState, appliedKey, decodeApplied, type GroupId } from "./group-records.ts";
import { joinProposals } from "./joined-proposals.ts";
import { LogStorage } from "./log-storage.ts";
import type { SnapshotBudget } from "./snapshot-budget.ts";
import { Snapshots } from "./snapshots.ts";
import type { StateMachine } from "./state-machine.ts";

export interface GroupOptions {
  readonly id: GroupId;
  /** This peer's ID, which is never reused. */
  readonly peer: number;
  readonly machine: StateMachine;
  /** True for an uninitialized peer, which gets its data in a snapshot from the leader. */
  readonly isEmpty?: boolean;
}

export interface GroupSettings extends Partial<RaftSettings> {
  /** How long the leader's lease lasts after a quorum has confirmed the leadership. */
  readonly leaseMs: number;
  readonly room: SnapshotBudget;
}

/** An entry that was written to the data engine. */
export interface Applied {
  readonly entry: Entry;
  /**
   * For each proposal in the entry: why the state machine rejected it, or null if it was applied.
   */
  readonly refusals: readonly (IoError | null)[];
}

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

const nothingApplied: AppliedState = {
  index: 0,
  term: 0,
  members: { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false },
};

interface Waiting {
  readonly resolve: () => void;
  readonly reject: (error: IoError) => void;
}

/** The callers that wait for an entry's proposals, in proposal order. */
interface WaitingEntry {
  readonly term: Term;
  /** True for a membership change. */
  readonly isChange: boolean;
  readonly waiting: readonly Waiting[];
}

/** A proposal that waits to be passed to Raft in a batch. */
interface QueuedProposal extends Waiting {
  readonly data: Uint8Array;
  /**
   * The term in which it was proposed. It is based on that term's data and is invalid in any other.
   */
  readonly term: Term;
}

interface WaitingRead extends Waiting {
  /**
   * When the read began (monotonic), and this peer's term as leader then, or 0 if it was not
   * leader.
   */
  readonly askedMs: number;
  readonly leaderTerm: Term;
  /** The read index, or null until the leader has returned it. */
  index: Index | null;
}

/** The read timeout: several election timeouts. */
const readMsMax = 3_000;
/** A log below this size is never compacted, so its peers' activity need not be tracked. */
const watchedBytesMin = 1_000;
/** Log entries are retained only for peers that have responded within this time. */
const silentMsMax = 3_000;
/** The limit of pending proposals, and separately of pending reads. More are rejected as `busy`. */
const waitingMax = 65_536;
/** Limits the proposals batched in one entry, to bound latency. A single proposal may be larger. */
const entryBytesMax = 256 * 1024;

export class Group {
  readonly id: GroupId;
  readonly machine: StateMachine;
  readonly storage: LogStorage;
  readonly node: RaftNode;
  /** True while the group hibernates: all peers have the same log and the group is not ticked. */
  isHibernating = false;
  /** The monotonic time of the last request or message that woke the group. */
  #lastActiveMs: number;
  /** The monotonic time of the last append or heartbeat from a leader. */
  heardMs = 0;
  /** The peers that have responded to a heartbeat since the last Ready. */
  readonly answered = new Set<number>();
  /** True from accepting a snapshot until the log has been reset to start after it. */
  isRestoring = false;
  /** The index of the last entry that is visible to readers of the data engine. */
  shown: Index;
  /**
   * The apply state including batches that were passed to the engine but may not be visible yet.
   */
  #applied: AppliedState;
  readonly #proposed = new Map<Index, WaitingEntry>();
  /** The number of proposals in `#proposed`. */
  #proposedCount = 0;
  #queued: QueuedProposal[] = [];
  #queuedBytes = 0;
  readonly #reads = new Map<number, WaitingRead>();
  #readCount = 0;

  /** The monotonic end of the lease. Until then no follower votes for another peer. */
  #leasedUntilMs = 0;
  /**
   * The term of the last leader transfer. The transferee may win at any time in it, so no lease
   * holds.
   */
  #transferTerm: Term = 0;
  readonly #clock: Clock;
  readonly #leaseMs: number;
  readonly #snapshots: Snapshots;
  /** The monotonic time at which each peer was last active. */
  readonly #activeMs = new Map<number, number>();

  private constructor(options: GroupOptions, deps: GroupDeps) {
    this.#clock = deps.clock;
    this.#lastActiveMs = deps.clock.monotonic();
    this.#leaseMs = deps.leaseMs;
    this.#snapshots = deps.snapshots;
    this.id = options.id;
    this.machine = options.machine;
    this.storage = deps.storage;
    this.node = deps.node;
    this.#applied = deps.applied;
    this.shown = deps.applied.index;
  }

  static async open(
    env: Env,
    engines: { readonly logs: Engine; readonly data: Engine },
    options: GroupOptions,
    { leaseMs, room, ...settings }: GroupSettings,
  ): Promise<Group> {
    const { id, isEmpty = false, machine, peer } = options;
    const state = await engines.data.get("raft", appliedKey(id), null);
    if (state === null && !isEmpty)
      throw new IoError("corrupt", `Raft group ${id} has lost its data`);
    const applied = state === null ? nothingApplied : decodeApplied(state);
    const snapshots = new Snapshots(env, { data: engines.data, group: id, machine, room });
    const found = { applied, group: id };
    let group: Group | null = null;
    const take = () => {
      const { shown = applied.index, storage: log = null } = group ?? {};
      return snapshots.take({ applied: shown, start: (log?.firstIndex ?? 1) - 1 });
    };
    const storage = await LogStorage.open(engines.logs, found, take);
    const node = createRaft({
      ...settings,
      id: peer,
      storage,
      applied: applied.index,
      random: env.random,
      asyncStorageWrites: true,
    });
    const deps = { clock: env.clock, leaseMs, snapshots, storage, node, applied };
    group = new Group(options, deps);
    return group;
  }

  get applied(): AppliedState {
    return this.#applied;
  }

  /**
   * Proposes a write and resolves when it is applied on this node. Rejects with an IoError:
   * - `not-leader`, `superseded`: the write was not applied and never will be.
   * - `undetermined`: the outcome is unknown, but the data reflects it.
   * - `io`: the outcome is unknown, and the data does not reflect it yet.
   * - any error that the state machine returns for the write.
   */
  propose(data: Uint8Array): Promise<void> {
    const refusal = this.#refusal();
    if (refusal !== null) return Promise.reject(refusal);
    this.wake();
    const { term } = this.node.status;
    return new Promise((resolve, reject) => {
      this.#queued.push({ data, term, resolve, reject });
      this.#queuedBytes += data.length;
    });
  }

  /**
   * Passes the queued proposals to Raft, as one message per peer and one log write. While entries
   * are in flight, proposals stay queued unless they fill an entry. A few large entries cost every
   * peer less than many small ones, and a proposal waits only for the previous batch (Nagle's
   * algorithm, RFC 896).
   */
  giveProposals(): void {
    if (this.#queued.length === 0) return;
    const { commit, lastIndex, role } = this.node.status;
    const isFree = this.appends === 0 && commit === lastIndex;
    if (isFree || role !== "leader" || this.#queuedBytes >= entryBytesMax) this.#giveQueued();
  }

  #giveQueued(): void {
    const { role, term } = this.node.status;
    const isOfNow = (each: QueuedProposal) => role === "leader" && each.term === term;
    const queued = this.#queued.filter(isOfNow);
    for (const each of this.#queued) if (!isOfNow(each)) each.reject(notLeading());
    this.#queued = [];
    this.#queuedBytes = 0;
    if (queued.length === 0) return;
    const entries = inEntries(queued);
    const refusal = this.#give(() => {
      return this.node.proposeAll(entries.map((entry) => joinProposals(entry.map(dataOf))));
    });
    const { lastIndex } = this.node.status;
    for (const [at, waiting] of entries.entries()) {
      const index = lastIndex - entries.length + 1 + at;
      if (refusal === null) this.#await(index, { term, isChange: false, waiting });
      else for (const { reject } of waiting) reject(refusal);
    }
  }

  #await(index: Index, entry: WaitingEntry): void {
    // Another leader truncated the log at this index, and its entry is not yet applied here.
    if (this.#proposed.has(index)) this.#rejectEntry(index, superseded());
    this.#proposed.set(index, entry);
    this.#proposedCount += entry.waiting.length;
  }

  /** Removes and returns the callers that wait for an entry. They must be resolved or rejected. */
  #answered(index: Index): WaitingEntry | null {
    const entry = this.#proposed.get(index);
    if (entry === undefined) return null;
    this.#proposed.delete(index);
    this.#proposedCount -= entry.waiting.length;
    return entry;
  }

  #rejectEntry(index: Index, error: IoError): void {
    for (const { reject } of this.#answered(index)?.waiting ?? []) reject(error);
  }

  /** Like `propose`, for a membership change. Rejects with `busy` if another one is in progress. */
  proposeChange(change: ConfChange): Promise<void> {
    this.#giveQueued();
    const refusal = this.#refusal() ?? this.#give(() => this.node.proposeChange(change));
    if (refusal !== null) return Promise.reject(refusal);
    this.wake();
    const { lastIndex: index, term } = this.node.status;
    return new Promise((resolve, reject) => {
      this.#await(index, { term, isChange: true, waiting: [{ resolve, reject }] });
    });
  }

  /**
   * Transfers leadership once the target has the full log. Nothing happens if the transfer fails.
   */
  handOver(to: number): void {
    const { role, term } = this.node.status;
    if (role !== "leader") return;
    this.wake();
    this.#transferTerm = term;
    this.node.transferLeader(to);
  }

  /**
   * Resolves when the local data contains every write that any leader acknowledged before this call
   * (ReadIndex). Given an `index`, it only waits for that entry: it contacts no peer and so does
   * not renew the lease.
   */
  read(index: Index | null = null): Promise<void> {
    if (this.#reads.size >= waitingMax) return refuse("busy", "too many pending reads");
    this.wake();
    this.#readCount += 1;
    const context = this.#readCount;
    return new Promise((resolve, reject) => {
      const { role, term } = this.node.status;
      const leaderTerm = role === "leader" && index === null ? term : 0;
      const askedMs = this.#clock.monotonic();
      this.#reads.set(context, { askedMs, leaderTerm, index, resolve, reject });
      if (index === null) this.node.readIndex(context);
    });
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
    const isWanted = this.#reads.size > 0 || this.#queued.length > 0;
    if (isWanted || this.#clock.monotonic() - this.#lastActiveMs < quietMs) return [];
    const { applied, commit, id, lastIndex, progress, role, term, transferee } = this.node.status;
    if (role !== "leader" || transferee !== noPeer) return [];
    if (commit !== lastIndex || applied !== lastIndex) return [];
    const peers = [...progress];
    if (!peers.every(([, { match, state }]) => match === lastIndex && state === "replicate"))
      return [];
    this.isHibernating = true;
    return peers
      .filter(([peer]) => peer !== id)
      .map(([to]) => ({ ...hibernateHeartbeat, from: id, to, term, commit }));
  }

  /** Hibernates a follower along with its leader, if it has applied all of the leader's entries. */
  hibernateWith({ commit, from, term }: Message): void {
    const { applied, commit: own, lastIndex, leader, term: now } = this.node.status;
    const hasAll = own === commit && lastIndex === commit && applied === commit;
    if (leader === from && now === term && hasAll) this.isHibernating = true;
  }

  readsConfirmed(states: readonly ReadState[]): void {
    for (const { context, index } of states) {
      const read = this.#reads.get(context);
      if (read !== undefined) read.index = index;
    }
  }

  /**
   * The term in which this peer is leader with a valid lease, or null. Once a read has completed in
   * this term, the local data contains every write that any leader has acknowledged.
   */
  get leaderTerm(): Term | null {
    if (this.#clock.monotonic() >= this.#leasedUntilMs) return null;
    const { role, term } = this.node.status;
    return role === "leader" && term !== this.#transferTerm ? term : null;
  }

  /** Records that an entry was added to a write batch for the data engine. */
  take({ index, term }: Entry, members: ConfState | null): void {
    this.#applied = { index, term, members: members ?? this.#applied.members };
    if (members !== null) this.#snapshots.forget();
  }

  /** Records that a snapshot replaces the data. */
  restore(state: AppliedState): void {
    this.#applied = state;
  }

  /**
   * Called when a snapshot is visible. It does not reveal the outcome of proposals up to its index,
   * so they are undetermined. Proposals after it from older terms can no longer commit.
   */
  restored(end: EntryId): void {
    for (const [index, { term }] of this.#proposed) {
      const open = new IoError("undetermined", "the write may or may not have happened");
      if (index <= end.index) this.#rejectEntry(index, open);
      else if (term < end.term) this.#rejectEntry(index, superseded());
    }
  }

  /**
   * Call before each tick. Tracks which peers are active and releases a snapshot that is not in
   * use.
   */
  look(): void {
    const hasSnapshot = this.#snapshots.index !== null;
    if (!hasSnapshot && this.storage.bytes < watchedBytesMin) return;
    const { progress } = this.node.status;
    const now = this.#clock.monotonic();
    let isSent = false;
    for (const [peer, { isActive, state }] of progress) {
      // Raft clears `isActive` at each quorum check, so remember when it was last set.
      if (isActive) this.#activeMs.set(peer, now);
      isSent ||= state === "snapshot";
    }
    if (hasSnapshot && !isSent) this.#snapshots.release();
  }

  /** Every active peer has the entries up to this index, or is being sent a snapshot with them. */
  get compactableUpTo(): Index {
    const since = this.#clock.monotonic() - silentMsMax;
    let needed = this.#snapshots.index ?? Number.POSITIVE_INFINITY;
    for (const [peer, { match, pendingSnapshot, state }] of this.node.status.progress) {
      if ((this.#activeMs.get(peer) ?? Number.NEGATIVE_INFINITY) < since) continue;
      needed = Math.min(needed, state === "snapshot" ? pendingSnapshot : match);
    }
    return needed;
  }

  /** Called when applied entries are visible in the engine. Completes their proposals. */
  show(applied: readonly Applied[]): void {
    // A snapshot that was created in the meantime has the old membership.
    if (applied.some(({ entry }) => entry.change !== null)) this.#snapshots.forget();
    const newest = applied.at(-1)?.entry.term ?? 0;
    for (const { entry, refusals } of applied) {
      const { change, index, term } = entry;
      const proposed = this.#answered(index);
      if (proposed === null) continue;
      const isOther = proposed.term !== term;
      const isVoid = proposed.isChange && change === null;
      for (const [at, { reject, resolve }] of proposed.waiting.entries()) {
        const refusal = isOther ? superseded() : isVoid ? notNow() : (refusals[at] ?? null);
        if (refusal === null) resolve();
        else reject(refusal);
      }
    }
    // An entry of a newer term was applied, so pending proposals of older terms can never commit,
    // whatever their index. The map is ordered oldest first.
    for (const [index, { term }] of this.#proposed) {
      if (term >= newest) break;
      this.#rejectEntry(index, superseded());
    }
  }

  answerReads(): void {
    if (this.#reads.size === 0) return;
    const { role, term } = this.node.status;
    for (const [context, { askedMs, index, leaderTerm, resolve }] of this.#reads) {
      if (index === null || index > this.shown) continue;
      this.#reads.delete(context);
      // Renew the lease only now: an unapplied split may have given keys to another leader.
      if (role === "leader" && term === leaderTerm) {
        this.#leasedUntilMs = Math.max(this.#leasedUntilMs, askedMs + this.#leaseMs);
      }
      resolve();
    }
  }

  /** Resends reads, which a leader change may have dropped. They time out if there is no quorum. */
  retryReads(): void {
    const since = this.#clock.monotonic() - readMsMax;
    for (const [context, { askedMs, index, reject }] of this.#reads) {
      if (askedMs >= since) {
        if (index === null) this.node.readIndex(context);
        continue;
      }
      this.#reads.delete(context);
      reject(new IoError("no-quorum", `Raft group ${this.id} has no quorum`));
    }
  }

  #refusal(): IoError | null {
    const waiting = this.#proposedCount + this.#queued.length;
    if (waiting >= waitingMax) return new IoError("busy", "too many pending writes");
    return this.node.status.role === "leader" ? null : notLeading();
  }

  #give(give: () => Rejection | null): IoError | null {
    if (give() === null) return null;
    // Not `busy`: client-rust gives up on that, and other clients back off for longer than a leader
    // transfer takes.
    if (this.node.status.transferee !== noPeer) return notLeading();
    return new IoError("busy", "the Raft group is not accepting writes");
  }

  /** The number of pending storage operations, and how many of them are log appends. */
  works = 0;
  appends = 0;
  #isOver = false;
  #whenIdle: () => void = () => undefined;

  done(): void {
    this.works -= 1;
    if (this.works === 0) this.#whenIdle();
  }

  /** Resolves when no storage operation is pending. Call it once, after the last one was queued. */
  idle(): Promise<void> {
    if (this.works === 0 || this.#isOver) return Promise.resolve();
    return new Promise((resolve) => {
      this.#whenIdle = resolve;
    });
  }

  /** Closes the group after an engine failure; its pending storage operations will not finish. */
  fail(): void {
    this.#isOver = true;
    this.close();
    this.#whenIdle();
  }

  /**
   * Rejects all pending requests. Other peers may still commit the proposals. With `io`, the
   * outcome is visible after a restart; with `undetermined`, never on this node, which drops the
   * group's data.
   */
  close(code: "io" | "undetermined" = "io"): void {
    const open = new IoError(code, `Raft group ${this.id} was closed before the write completed`);
    for (const index of this.#proposed.keys()) this.#rejectEntry(index, open);
    for (const { reject } of this.#queued) reject(open);
    this.#snapshots.close();
    const closed = new IoError("closed", `Raft group ${this.id} is closed`);
    for (const { reject } of this.#reads.values()) reject(closed);
    this.#queued = [];
    this.#reads.clear();
  }
}

interface GroupDeps {
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly snapshots: Snapshots;
  readonly storage: LogStorage;
  readonly node: RaftNode;
  readonly applied: AppliedState;
}

const dataOf = ({ data }: QueuedProposal): Uint8Array => data;

/** Packs proposals, in order, into as few entries as possible. */
function inEntries(proposals: readonly QueuedProposal[]): readonly (readonly QueuedProposal[])[] {
  const entries: QueuedProposal[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const proposal of proposals) {
    bytes += proposal.data.length;
    if (bytes > entryBytesMax) {
      entries.push([]);
      bytes = proposal.data.length;
    }
    entries.at(-1)?.push(proposal);
  }
  return entries;
}

function notLeading(): IoError {
  return new IoError("not-leader", "another peer is the leader");
}

function notNow(): IoError {
  return new IoError("busy", "another membership change is in progress, or this one is invalid");
}

function superseded(): IoError {
  return new IoError("superseded", "the proposal was overwritten by a new leader");
}

function refuse(code: string, message: string): Promise<never> {
  return Promise.reject(new IoError(code, message));
}
