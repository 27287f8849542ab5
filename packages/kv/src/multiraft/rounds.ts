// Handles Raft's Ready for all groups. Each round batches the work of the groups that have some:
//
//   round ─► messages ─────────────────────────► transport
//         ├─► appends ─► one synced write (log) ──► responses ─► groups, transport
//         └─► committed entries ─► one write (data) ─► waiting callers
//
// While a write is in flight the next batch accumulates. Messages do not wait for it. Work that no
// request waits for is delayed, so that several rounds share it: the appends to a follower that the
// quorum does not need, and a follower's data writes.

import type { Clock } from "@sampan/env";
import { type Entry, type Message, noPeer } from "@sampan/raft";
import { DelayedAppends } from "./delayed-appends.ts";
import type { Group } from "./group.ts";
import type { GroupEngines } from "./group-engines.ts";
import type { GroupId } from "./group-records.ts";
import type { LogReader } from "./log-reader.ts";
import type { SnapshotBudget } from "./snapshots/snapshot-budget.ts";
import { StorageWork } from "./storage-work.ts";

export interface RoundsDeps {
  readonly clock: Clock;
  readonly engines: GroupEngines;
  /** The open groups. */
  readonly groups: ReadonlyMap<GroupId, Group>;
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
  #due = new Set<Group>();
  #isStopped = false;

  constructor(deps: RoundsDeps) {
    this.#deps = deps;
    this.storage = new StorageWork(deps.clock, deps.engines, (group, message) =>
      this.#deliverResponses(group, message),
    );
    this.#appends = new DelayedAppends(deps.clock, deps.send);
  }

  /** Adds the group to the next round, unless it is closed. */
  schedule(group: Group): void {
    if (this.#deps.groups.get(group.id) !== group) return;
    this.#due.add(group);
    if (this.#due.size > 1) return;
    // Run in a microtask, so that the requests of all current callers are batched.
    void Promise.resolve().then(() => this.run());
  }

  cancel(group: Group): void {
    this.#due.delete(group);
    this.hurry(group);
  }

  /** Starts the group's delayed work, because something now waits for it. */
  hurry(group: Group): void {
    this.#appends.flush(group);
    if (group.works > group.appends) this.storage.startApplying();
  }

  /** Starts all delayed work, and delays no more, because the engines are about to close. */
  stop(): void {
    this.#isStopped = true;
    this.#appends.flushAll();
    this.storage.startApplying();
  }

  /** Runs a round now. */
  run(): void {
    const due = this.#due;
    this.#due = new Set();
    if (this.#deps.engines.failure !== null) return;
    for (const group of due) {
      group.proposals.flush(group.appends > 0);
      while (group.node.hasReady) {
        const { messages, readStates } = group.node.ready();
        group.reads.confirm(readStates);
        for (const message of messages) this.#dispatch(group, message);
        if (group.responded.size > 0) group.responded.clear();
      }
      group.reads.complete(group.visibleIndex);
      if (group.storage.hasMissed) this.#deps.logReader.serve(group);
      group.storage.hasMissed = false;
    }
  }

  #dispatch(group: Group, message: Message): void {
    const { type } = message;
    if (type === "storage-append") this.storage.append(group, message);
    else if (type === "storage-apply") {
      this.storage.apply(group, message, !this.#isStopped && mayApplyLater(group, message));
    } else if (type === "snapshot") void this.#sendSnapshot(group, message);
    else if (type === "heartbeat") this.#appends.send(group, group.withNeededIndex(message));
    else if (!carriesOnlyCommit(group, message)) {
      if (!this.#isStopped && isBeyondQuorum(group, message)) this.#appends.delay(group, message);
      else this.#appends.send(group, message);
    }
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
      else this.#deps.send(group.id, response);
    }
    this.schedule(group);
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

/**
 * Returns true for an append of writes to a follower that has not acknowledged the last committed entry.
 * The peers that have are a quorum without it, and get the append at once. If one of them fails, this
 * follower is needed for the next commit, and is from then on served at once itself.
 */
function isBeyondQuorum(
  { applied, node, storage }: Group,
  { entries, to, type }: Message,
): boolean {
  if (type !== "append" || entries.length === 0) return false;
  const { commit, progress, transferee } = node.status;
  const follower = progress.get(to);
  if (follower?.state !== "replicate" || follower.match >= commit || transferee !== noPeer)
    return false;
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
