// The pending proposals of one Raft group: batches them into entries, and settles each when its
// outcome is known.

import { IoError } from "@sampan/env";
import {
  type ConfChange,
  type Entry,
  type EntryId,
  type Index,
  noPeer,
  type RaftNode,
  type Rejection,
  type Term,
} from "@sampan/raft";
import { joinProposals } from "./joined-proposals.ts";

/** An entry that was written to the data engine. */
export interface Applied {
  readonly entry: Entry;
  /**
   * For each proposal in the entry: why the state machine rejected it, or null if it was applied.
   */
  readonly rejections: readonly (IoError | null)[];
}

interface Waiting {
  readonly resolve: () => void;
  readonly reject: (error: IoError) => void;
}

/** The callers that wait for an entry's proposals, in proposal order. */
interface WaitingEntry {
  readonly term: Term;
  /** True for a membership change. */
  readonly isChange: boolean;
  waiting: readonly Waiting[];
}

/** A proposal that waits to be passed to Raft in a batch. */
interface QueuedProposal extends Waiting {
  readonly data: Uint8Array;
  /**
   * The term in which it was proposed. It is based on that term's data and is invalid in any other.
   */
  readonly term: Term;
}

/** The limit of pending proposals. More are rejected as `busy`. */
const waitingMax = 65_536;
/** Limits the proposals batched in one entry, to bound latency. A single proposal may be larger. */
const entryBytesMax = 256 * 1024;

export class Proposals {
  readonly #node: RaftNode;
  readonly #onAccepted: () => void;
  readonly #proposed = new Map<Index, WaitingEntry>();
  /** The number of proposals in `#proposed`. */
  #proposedCount = 0;
  #queued: QueuedProposal[] = [];
  #queuedBytes = 0;

  constructor(node: RaftNode, onAccepted: () => void) {
    this.#node = node;
    this.#onAccepted = onAccepted;
  }

  /** True if some proposal has not been passed to Raft yet. */
  get hasQueued(): boolean {
    return this.#queued.length > 0;
  }

  /**
   * Proposes a write and resolves when it is applied on this node. Rejects with an IoError:
   * - `not-leader`, `superseded`: the write was not applied and never will be.
   * - `undetermined`: the outcome is unknown, but the data reflects it.
   * - `io`: the outcome is unknown, and the data does not reflect it yet.
   * - any error that the state machine returns for the write.
   */
  propose(data: Uint8Array): Promise<void> {
    const rejection = this.#rejection();
    if (rejection !== null) return Promise.reject(rejection);
    this.#onAccepted();
    const { term } = this.#node.status;
    return new Promise((resolve, reject) => {
      this.#queued.push({ data, term, resolve, reject });
      this.#queuedBytes += data.length;
    });
  }

  /** Like `propose`, for a membership change. Rejects with `busy` if another one is in progress. */
  proposeChange(change: ConfChange): Promise<void> {
    this.giveQueued();
    const rejection = this.#rejection() ?? this.#give(() => this.#node.proposeChange(change));
    if (rejection !== null) return Promise.reject(rejection);
    this.#onAccepted();
    const { lastIndex: index, term } = this.#node.status;
    return new Promise((resolve, reject) => {
      this.#await(index, { term, isChange: true, waiting: [{ resolve, reject }] });
    });
  }

  /** True if the queued proposals must not wait: they fill an entry, or Raft will reject them. */
  get isUrgent(): boolean {
    return this.#queuedBytes >= entryBytesMax || this.#node.status.role !== "leader";
  }

  /**
   * While entries are in flight, proposals stay queued. A few large entries cost every peer less than
   * many small ones, and a proposal waits only for the previous batch (Nagle's algorithm, RFC 896).
   */
  get hasInFlight(): boolean {
    const { commit, lastIndex } = this.#node.status;
    return commit < lastIndex;
  }

  /** Called when applied entries are visible in the engine. Completes their proposals. */
  settle(applied: readonly Applied[]): void {
    const newest = applied.at(-1)?.entry.term ?? 0;
    for (const { entry, rejections } of applied) {
      const { change, index, term } = entry;
      const proposed = this.#take(index);
      if (proposed === null) continue;
      const isOther = proposed.term !== term;
      const isVoid = proposed.isChange && change === null;
      for (const [at, { reject, resolve }] of proposed.waiting.entries()) {
        const rejection = isOther ? superseded() : isVoid ? notNow() : (rejections[at] ?? null);
        if (rejection === null) resolve();
        else reject(rejection);
      }
    }
    // An entry of a newer term was applied, so pending proposals of older terms can never commit,
    // whatever their index. The map is ordered oldest first.
    for (const [index, { term }] of this.#proposed) {
      if (term >= newest) break;
      this.#rejectEntry(index, superseded());
    }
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

  /** Rejects all pending proposals. */
  close(error: IoError): void {
    for (const index of this.#proposed.keys()) this.#rejectEntry(index, error);
    for (const { reject } of this.#queued) reject(error);
    this.#queued = [];
  }

  /** Passes the queued proposals to Raft, as one message per peer and one log write. */
  giveQueued(): void {
    const { role, term } = this.#node.status;
    const isOfNow = (each: QueuedProposal) => role === "leader" && each.term === term;
    const queued = this.#queued.filter(isOfNow);
    for (const each of this.#queued) if (!isOfNow(each)) each.reject(notLeading());
    this.#queued = [];
    this.#queuedBytes = 0;
    if (queued.length === 0) return;
    const entries = inEntries(queued);
    const rejection = this.#give(() => {
      return this.#node.proposeAll(entries.map((entry) => joinProposals(entry.map(dataOf))));
    });
    const { lastIndex } = this.#node.status;
    for (const [at, waiting] of entries.entries()) {
      const index = lastIndex - entries.length + 1 + at;
      if (rejection === null) this.#await(index, { term, isChange: false, waiting });
      else for (const { reject } of waiting) reject(rejection);
    }
  }

  #await(index: Index, entry: WaitingEntry): void {
    // Another leader truncated the log at this index, and its entry is not yet applied here.
    if (this.#proposed.has(index)) this.#rejectEntry(index, superseded());
    this.#proposed.set(index, entry);
    this.#proposedCount += entry.waiting.length;
  }

  /** Removes and returns the callers that wait for an entry. They must be resolved or rejected. */
  #take(index: Index): WaitingEntry | null {
    const entry = this.#proposed.get(index);
    if (entry === undefined) return null;
    this.#proposed.delete(index);
    this.#proposedCount -= entry.waiting.length;
    const taken = { ...entry };
    // The map's dead tables keep the entry until the next full collection, but need not keep its data.
    entry.waiting = [];
    return taken;
  }

  #rejectEntry(index: Index, error: IoError): void {
    for (const { reject } of this.#take(index)?.waiting ?? []) reject(error);
  }

  #rejection(): IoError | null {
    const waiting = this.#proposedCount + this.#queued.length;
    if (waiting >= waitingMax) return new IoError("busy", "too many pending writes");
    return this.#node.status.role === "leader" ? null : notLeading();
  }

  #give(give: () => Rejection | null): IoError | null {
    if (give() === null) return null;
    // Not `busy`: client-rust gives up on that, and other clients back off for longer than a leader
    // transfer takes.
    if (this.#node.status.transferee !== noPeer) return notLeading();
    return new IoError("busy", "the Raft group is not accepting writes");
  }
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
