// Handles Raft's Ready for all groups. Each round batches the work of the groups that have some:
//
//   round ─► messages ─────────────────────────► transport
//         ├─► appends ─► one synced write (log) ──► responses ─► groups, transport
//         └─► committed entries ─► one write (data) ─► waiting callers
//
// A round runs after the IO events of a turn of the event loop, so the node pays for a frame, an fsync and
// a data write once, however many groups are busy. While a write is in flight the next batch accumulates.
// Work that no request waits for is delayed, so that several rounds share it: the appends to a follower
// that the quorum does not need, and a follower's data writes.

import type { Clock } from "@sampan/env";
import { type Entry, type Message, noPeer, type PeerId } from "@sampan/raft";
import type { AckTimes } from "./ack-times.ts";
import { DelayedAppends } from "./delayed-appends.ts";
import type { Group } from "./group.ts";
import type { GroupEngines } from "./group-engines.ts";
import type { GroupId } from "./group-records.ts";
import { HeldProposals } from "./held-proposals.ts";
import type { LogReader } from "./log-reader.ts";
import type { SnapshotBudget } from "./snapshots/snapshot-budget.ts";
import { StorageWork } from "./storage-work.ts";

export interface RoundsDeps {
  readonly clock: Clock;
  readonly engines: GroupEngines;
  /** The open groups. */
  readonly groups: ReadonlyMap<GroupId, Group>;
  readonly ackTimes: AckTimes;
  readonly logReader: LogReader;
  readonly snapshotBudget: SnapshotBudget;
  readonly send: (group: GroupId, message: Message) => void;
}

/** After this long, plus the time to send all pending snapshots, the leader probes the receiver. */
const snapshotMsMin = 3_000;
const snapshotBytesPerMs = 2_000;
/** The pause after a failed transfer of table files. */
const snapshotRetryMs = 1_000;

export class Rounds {
  readonly storage: StorageWork;
  readonly #deps: RoundsDeps;
  readonly #appends: DelayedAppends;
  readonly #held: HeldProposals;
  #due = new Set<Group>();
  /** The responses to other peers. They are sent at the end of a round, to share its frames. */
  readonly #responses: { readonly group: GroupId; readonly message: Message }[] = [];
  #isScheduled = false;
  #isStopped = false;

  constructor(deps: RoundsDeps) {
    const { ackTimes, clock, engines, send } = deps;
    this.#deps = deps;
    this.storage = new StorageWork(clock, engines, {
      onDone: (group, message) => {
        this.#deliverResponses(group, message);
        if (group.node.hasReady || group.reads.hasPending || group.proposals.hasQueued) {
          this.schedule(group);
        }
      },
      onLogWritten: () => {
        const hasWork = !this.#held.isEmpty || this.storage.hasWaitingAppends;
        if (hasWork || this.#responses.length > 0) this.#scheduleRound();
      },
    });
    this.#appends = new DelayedAppends(clock, ackTimes, send);
    this.#held = new HeldProposals(clock, () => this.#scheduleRound());
  }

  /** Adds the group to the next round, unless it is closed. */
  schedule(group: Group): void {
    if (this.#deps.groups.get(group.id) !== group) return;
    this.#due.add(group);
    this.#scheduleRound();
  }

  cancel(group: Group): void {
    this.#due.delete(group);
    this.#held.delete(group);
    this.hurry(group);
  }

  /** Starts the group's delayed work, because something now waits for it. */
  hurry(group: Group): void {
    this.#appends.flush(group);
    this.storage.applyNow(group);
  }

  /** Starts all delayed work, and delays no more, because the engines are about to close. */
  stop(): void {
    this.#isStopped = true;
    this.#held.endHold();
    this.run();
    this.#appends.flushAll();
    this.storage.applyAllNow();
  }

  /** Runs a round now. */
  run(): void {
    const due = this.#due;
    this.#due = new Set();
    if (this.#deps.engines.failure !== null) return;
    for (const group of due) {
      const { appends, proposals } = group;
      if (!proposals.hasQueued) continue;
      if (proposals.isUrgent) proposals.giveQueued();
      else if (appends === 0 && !proposals.hasInFlight) this.#held.add(group);
    }
    for (const group of this.#held.release(this.storage.isWritingLog)) {
      group.proposals.giveQueued();
      due.add(group);
    }
    for (const group of due) {
      while (group.node.hasReady) this.#handleReady(group);
      group.reads.complete(group.visibleIndex);
      if (group.storage.hasMissed) this.#deps.logReader.serve(group);
      group.storage.hasMissed = false;
    }
    for (const { group, message } of this.#responses.splice(0)) this.#deps.send(group, message);
    this.storage.startAppending();
  }

  #scheduleRound(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const { clock } = this.#deps;
    if (clock.afterIo === undefined) clock.timer(0, this.#runScheduled);
    else clock.afterIo(this.#runScheduled);
  }

  readonly #runScheduled = (): void => {
    this.#isScheduled = false;
    this.run();
  };

  #handleReady(group: Group): void {
    const { messages, readStates } = group.node.ready();
    group.reads.confirm(readStates);
    let beyondQuorum: readonly PeerId[] | null = null;
    for (const message of messages) {
      if (this.#isStopped || !mayAppendLater(group, message)) this.#dispatch(group, message);
      else {
        beyondQuorum ??= this.#appends.beginAppends(group);
        if (beyondQuorum.includes(message.to)) this.#appends.delay(group, message);
        else this.#appends.send(group, message);
      }
    }
    if (group.responded.size > 0) group.responded.clear();
  }

  #dispatch(group: Group, message: Message): void {
    const { type } = message;
    if (type === "storage-append") {
      if (this.storage.append(group, message) === "done") this.#deliverResponses(group, message);
    } else if (type === "storage-apply") {
      this.storage.apply(group, message, !this.#isStopped && mayApplyLater(group, message));
    } else if (type === "snapshot") void this.#sendSnapshot(group, message);
    else if (type === "heartbeat") this.#appends.send(group, group.withNeededIndex(message));
    else if (!carriesOnlyCommit(group, message)) this.#appends.send(group, message);
  }

  async #sendSnapshot(group: Group, message: Message): Promise<void> {
    const { clock, snapshotBudget } = this.#deps;
    const transfer = group.sendTables(message);
    if (transfer === null) this.#appends.send(group, message);
    const hasArrived = transfer === null || (await transfer);
    if (this.#isStopped) return;
    // A link sends one snapshot at a time, so allow for those ahead of this one.
    const queuedMs = transfer === null ? snapshotBudget.bytes / snapshotBytesPerMs : 0;
    clock.timer(hasArrived ? snapshotMsMin + queuedMs : snapshotRetryMs, () => {
      if (group.awaitsSnapshot(message)) group.node.reportSnapshot(message.to, hasArrived);
      this.schedule(group);
    });
  }

  /** Delivers the responses of a storage operation, locally and to other peers. */
  #deliverResponses(group: Group, message: Message): void {
    for (const response of message.responses) {
      if (response.to === group.node.status.id) group.node.step(response);
      else this.#responses.push({ group: group.id, message: response });
    }
  }
}

/**
 * Returns true for an empty append that only carries the commit index to a follower that was sent
 * all entries. It can be dropped, which also saves the response: the next append or heartbeat
 * carries the index too. There are three exceptions. After a heartbeat response, the append is what
 * detects lost entries. If it commits a membership change, a removed peer gets no later message. And
 * one to the next leader takes along the delayed append, for which the transfer and all writes wait.
 */
function carriesOnlyCommit(
  { responded, applied, node, storage }: Group,
  { commit, entries, to, type }: Message,
): boolean {
  if (type !== "append" || entries.length > 0 || responded.has(to)) return false;
  if (storage.mayChangeMembers(applied.index + 1, commit)) return false;
  const { lastIndex, progress, transferee } = node.status;
  const follower = progress.get(to);
  return follower?.state === "replicate" && follower.next > lastIndex && to !== transferee;
}

/** Returns true for an append of writes that only their own commit could be waiting for. */
function mayAppendLater({ applied, node, storage }: Group, { entries, type }: Message): boolean {
  if (type !== "append" || entries.length === 0) return false;
  const { commit, transferee } = node.status;
  if (transferee !== noPeer) return false;
  return entries.every(isWrite) && !storage.mayChangeMembers(applied.index + 1, commit);
}

/**
 * Returns true for writes that no read waits for, on a follower that will soon have more to apply. The
 * replay after a restart never waits, because it restores state that this node has already reported.
 */
function mayApplyLater({ node, reads }: Group, { entries }: Message): boolean {
  const { commit, lastIndex, leader, role } = node.status;
  if (role !== "follower" || leader === noPeer) return false;
  return lastIndex > commit && !reads.hasPending && entries.every(isWrite);
}

function isWrite({ change }: Entry): boolean {
  return change === null;
}
