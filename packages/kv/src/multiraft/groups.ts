// Multi-Raft: runs many groups in one process over a log engine and a data engine. Each round
// batches the work of all groups that have some:
//
//   round ─► messages ─────────────────────────► transport
//         ├─► appends ─► one synced write (log) ──► responses ─► groups, transport
//         └─► committed entries ─► one write (data) ─► waiting callers
//
// While a write is in flight the next batch accumulates. Messages do not wait for it.
//
// Crash safety: votes and acknowledgements are sent only after a synced log write. Data is written
// without fsync, in the same batch as the applied index, so a crash rolls both back together and
// the log replays the rest. An entry is therefore compacted only after data containing it is
// synced.

import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { Mutex, sleepUnlessAborted } from "@sampan/env/async";
import type { ConfChange, Message, Snapshot } from "@sampan/raft";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { type Applied, Group, type GroupOptions } from "./group.ts";
import { appliedKey, encodeApplied, type GroupId, logOf, putNewGroup } from "./group-records.ts";
import { splitProposals } from "./joined-proposals.ts";
import { type LogLimits, type LongLog, longLogs } from "./long-logs.ts";
import { withPlainDeletes } from "./plain-deletes.ts";
import { SnapshotBudget } from "./snapshot-budget.ts";
import { provesStaleLog, staleMark } from "./stale-log.ts";

export interface ReplicationDeps {
  /** The caller owns and closes both engines. */
  readonly logs: Engine;
  readonly data: Engine;
  /** Sends to the peer `message.to`. Messages may be delayed or lost. Must not throw. */
  readonly send: (group: GroupId, message: Message, rests?: boolean) => void;
}

export interface ReplicationOptions extends LogLimits {
  readonly tickMs: number;
  /**
   * A group that is idle for this long hibernates: it sends no heartbeats and holds no elections,
   * so the caller must wake it if its leader may be down. If absent, groups never hibernate.
   */
  readonly hibernateAfterMs?: number;
}

/** A follower campaigns after one to two times this many ticks without a message from a leader. */
const electionTicks = 10;
/** The heartbeat interval. Two heartbeats may be lost without causing an election. */
const heartbeatTicks = 3;
/**
 * The lease as a fraction of the election timeout. A follower withholds its vote for one tick less
 * than the timeout, because its first tick may come immediately. The rest allows each of the two
 * clocks to drift by 5%.
 */
const leaseShare = 0.8;
const busyMs = 5;
/** After this long, plus the time to send all pending snapshots, the leader probes the receiver. */
const snapshotMsMin = 3_000;
const snapshotBytesPerMs = 2_000;

interface Work {
  readonly group: Group;
  readonly message: Message;
  /** The write of the snapshot's data, or null if the message has no snapshot. */
  readonly restored: Promise<void> | null;
}

export class Groups {
  readonly #env: Env;
  readonly #deps: ReplicationDeps;
  readonly #options: ReplicationOptions;
  readonly #groups = new Map<GroupId, Group>();
  #due = new Set<Group>();
  readonly #appends: Queue;
  readonly #applies: Queue;
  #failure: IoError | null = null;
  #isStale = false;
  /** Serializes data writes in call order, because entries may follow a snapshot. */
  readonly #dataWrites = new Mutex();
  readonly #leaseMs: number;
  /**
   * Monotonic. No votes are granted before this: a lease promised before a restart may still hold.
   */
  readonly #mayVoteMs: number;
  #compacting: Promise<void> | null = null;
  readonly #ingests = { begun: 0, ended: 0 };
  readonly #snapshotBudget = new SnapshotBudget();
  /** True after `run` has ended, when no request could complete. */
  #isOver = false;

  constructor(env: Env, deps: ReplicationDeps, options: ReplicationOptions) {
    this.#env = env;
    this.#deps = deps;
    this.#options = options;
    this.#leaseMs = leaseShare * electionTicks * options.tickMs;
    this.#mayVoteMs = env.clock.monotonic() + (electionTicks - 1) * options.tickMs;
    this.#appends = new Queue((works) => this.#guard(() => this.#append(works)));
    this.#applies = new Queue((works) => this.#guard(() => this.#apply(works)));
  }

  /** Bootstraps a new group. Call it on each initial member before the first `open`. */
  async create(id: GroupId, voters: readonly number[]): Promise<void> {
    const batch = createWriteBatch();
    putNewGroup(batch, id, { voters, learners: [] });
    await this.#deps.data.write(batch, { sync: true });
  }

  async open(options: GroupOptions): Promise<Group> {
    const room = this.#snapshotBudget;
    const settings = { leaseMs: this.#leaseMs, room, electionTicks, heartbeatTicks };
    const group = await Group.open(this.#env, this.#deps, options, settings);
    this.#groups.set(options.id, group);
    this.wake(group);
    return group;
  }

  /** True if an engine has failed. The node must be restarted. */
  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** True if the failure is a log that lacks acknowledged entries. A restart does not fix that. */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** The number of snapshots applied to the data, or null while one is being applied. */
  get ingested(): number | null {
    const { begun, ended } = this.#ingests;
    return begun === ended ? ended : null;
  }

  has(id: GroupId): boolean {
    return this.#groups.has(id);
  }

  /** Resolves when the group's pending storage operations are done. */
  async close(group: Group): Promise<void> {
    this.#groups.delete(group.id);
    this.#due.delete(group);
    group.close();
    await group.idle();
  }

  /**
   * Destroys this node's peer. When its storage operations are done, deletes its data, using the
   * deletes that `rows` adds to the batch, and then its log. After a crash between the two steps,
   * the caller must call `forgetLog`.
   */
  async remove(id: GroupId, rows: (batch: WriteBatch) => void): Promise<void> {
    const group = this.#groups.get(id);
    group?.close("undetermined");
    if (group !== undefined) await this.close(group);
    const batch = createWriteBatch();
    rows(batch);
    batch.delete("raft", appliedKey(id));
    await this.#guard(() => this.#replaceData(batch));
    await this.forgetLog(id);
  }

  /** Deletes the log of a group that is not open. If `hasFailed` afterwards, it may still exist. */
  async forgetLog(id: GroupId): Promise<void> {
    const { lower, upper } = logOf(id);
    const batch = createWriteBatch();
    batch.deleteRange("raft", lower, upper);
    await this.#guard(() => this.#writeLog(batch, true));
  }

  /**
   * Handles a message from a peer, and ignores one for an unknown group. `rests` marks the leader's
   * last heartbeat before hibernation.
   */
  receive(id: GroupId, message: Message, rests = false): void {
    const group = this.#groups.get(id);
    if (group === undefined || this.#failure !== null) return;
    if (provesStaleLog(group.node, message)) {
      this.#isStale = true;
      this.#fail(new IoError("stale-disk", `Raft group ${id} has lost entry ${message.commit}`));
      return;
    }
    const isAskedToVote = message.type === "vote" || message.type === "pre-vote";
    if (isAskedToVote && this.#env.clock.monotonic() < this.#mayVoteMs) return;
    // Only a leader's messages count: peers that were removed together send each other votes
    // forever.
    if (message.type === "append" || message.type === "heartbeat")
      group.heardMs = this.#env.clock.monotonic();
    // The response to the last heartbeat before hibernation must not wake the group.
    if (message.type === "heartbeat-response") group.answered.add(message.from);
    else group.wake();
    group.node.step(message);
    if (rests) group.hibernateWith(message);
    this.wake(group);
    // The state machine must see whether this snapshot is accepted before the next one arrives.
    if (message.type === "snapshot") this.#runRound();
  }

  /** Reports a message that the transport could not send. The leader then probes the receiver. */
  lost(id: GroupId, { to, type }: Message): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    if (type === "snapshot") group.node.reportSnapshot(to, false);
    else if (type === "append") group.node.reportUnreachable(to);
    this.wake(group);
  }

  /** Wakes a group whose leader may be down. It campaigns if no heartbeat arrives. */
  wakeHibernating(id: GroupId): void {
    this.#groups.get(id)?.wake();
  }

  /** Schedules the group for the next round. Call it after any call to the group's Raft node. */
  wake(group: Group): void {
    if (this.#groups.get(group.id) !== group) return;
    this.#due.add(group);
    if (this.#due.size > 1) return;
    // Run in a microtask, so that the requests of all current callers are batched.
    void Promise.resolve().then(() => this.#runRound());
  }

  propose(group: Group, change: Uint8Array): Promise<void> {
    const refusal = this.#refusal;
    if (refusal !== null) return Promise.reject(refusal);
    const proposed = group.propose(change);
    this.wake(group);
    return proposed;
  }

  /** Like `propose`, for a membership change. */
  proposeChange(group: Group, change: ConfChange): Promise<void> {
    const refusal = this.#refusal;
    if (refusal !== null) return Promise.reject(refusal);
    const proposed = group.proposeChange(change);
    this.wake(group);
    return proposed;
  }

  read(group: Group, index: number | null = null): Promise<void> {
    const refusal = this.#refusal;
    if (refusal !== null) return Promise.reject(refusal);
    const read = group.read(index);
    this.wake(group);
    return read;
  }

  get #refusal(): IoError | null {
    if (this.#failure !== null) return this.#failure;
    return this.#isOver ? new IoError("closed", "this node is shutting down") : null;
  }

  /**
   * Ticks the groups and compacts logs until the signal is aborted, then rejects pending requests.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { hibernateAfterMs = Infinity, tickMs } = this.#options;
    while (!signal.aborted && this.#failure === null) {
      if (!(await sleepUnlessAborted(this.#env.clock, tickMs, signal))) break;
      for (const group of this.#groups.values()) {
        group.look();
        if (group.isHibernating) continue;
        group.node.tick();
        group.retryReads();
        this.wake(group);
        // A heartbeat of this tick would arrive after the hibernation message and wake the
        // follower.
        if (group.node.hasReady) continue;
        for (const message of group.hibernateIfIdle(hibernateAfterMs)) {
          this.#deps.send(group.id, message, true);
        }
      }
      this.#startCompaction();
    }
    await this.#compacting;
    // A failure is safe to ignore: a disk that cannot store the mark cannot store a vote either.
    if (this.#isStale) await this.#writeLog(staleMark(), true).catch(() => undefined);
    this.#isOver = true;
    for (const group of this.#groups.values()) group.close();
  }

  /** Compacts in the background, so that a slow disk does not delay ticks and heartbeats. */
  #startCompaction(): void {
    if (this.#compacting !== null) return;
    const long = longLogs([...this.#groups.values()], this.#options);
    if (long.length === 0) return;
    this.#compacting = this.#guard(() => this.#compact(long)).finally(() => {
      this.#compacting = null;
    });
  }

  #runRound(): void {
    const due = this.#due;
    this.#due = new Set();
    if (this.#failure !== null) return;
    for (const group of due) {
      group.giveProposals();
      while (group.node.hasReady) {
        const { messages, readStates } = group.node.ready();
        group.readsConfirmed(readStates);
        for (const message of messages) this.#dispatch(group, message);
        if (group.answered.size > 0) group.answered.clear();
      }
      group.answerReads();
    }
  }

  #dispatch(group: Group, message: Message): void {
    const { snapshot, to, type } = message;
    if (type === "storage-append") {
      const restored = snapshot === null ? null : this.#restore(group, snapshot);
      // `#append` awaits this promise and handles its failure.
      restored?.catch(() => undefined);
      group.works += 1;
      group.appends += 1;
      this.#appends.add({ group, message, restored });
    } else if (type === "storage-apply") {
      group.works += 1;
      this.#applies.add({ group, message, restored: null });
    } else if (!carriesOnlyCommit(group, message)) {
      this.#deps.send(group.id, message);
      if (snapshot !== null) this.#askAfterSnapshot(group, to);
    }
  }

  #askAfterSnapshot(group: Group, peer: number): void {
    // Snapshots are sent one at a time, so allow for those ahead of this one.
    this.#env.clock.timer(snapshotMsMin + this.#snapshotBudget.bytes / snapshotBytesPerMs, () => {
      group.node.reportSnapshot(peer, true);
      this.wake(group);
    });
  }

  /** Completes a storage operation and delivers its responses, locally and to other peers. */
  #answer({ group, message }: Work): void {
    group.done();
    for (const answer of message.responses) {
      if (answer.to === group.node.status.id) group.node.step(answer);
      else this.#deps.send(group.id, answer);
    }
    this.wake(group);
  }

  async #append(works: readonly Work[]): Promise<void> {
    for (const { group, message, restored } of works) {
      await restored;
      if (message.snapshot !== null) await this.#begin(group, message.snapshot);
    }
    const batch = createWriteBatch();
    const begunAt = new Map<Group, number>();
    for (const [at, { group, message }] of works.entries()) {
      if (message.snapshot !== null) begunAt.set(group, at);
    }
    // Skip appends that precede a snapshot: it covers them, and the log already starts after it.
    const entriesOf = ({ group, message }: Work, at: number) => {
      return at < (begunAt.get(group) ?? 0) ? [] : message.entries;
    };
    for (const [at, work] of works.entries()) {
      work.group.storage.put(batch, entriesOf(work, at), hardStateOf(work.message));
    }
    if (batch.count > 0) await this.#writeLog(batch, true);
    for (const [at, work] of works.entries()) {
      const { group, message } = work;
      group.storage.written(entriesOf(work, at), hardStateOf(message));
      group.appends -= 1;
      this.#answer(work);
    }
  }

  /**
   * Writes a snapshot's data before the log is reset; after a crash in between, opening the log
   * resets it. The write is queued when this returns, so entries applied later are written after
   * it.
   */
  #restore(group: Group, { data, index, members, term }: Snapshot): Promise<void> {
    const state = { index, members, term };
    const batch = createWriteBatch();
    group.isRestoring = true;
    group.machine.restore(batch, data);
    batch.put("raft", appliedKey(group.id), encodeApplied(state));
    group.restore(state);
    this.#ingests.begun += 1;
    return this.#replaceData(batch).finally(() => {
      this.#ingests.ended += 1;
    });
  }

  /** Resets the log to start after a snapshot whose data has been written. */
  async #begin(group: Group, { index, term }: Snapshot): Promise<void> {
    const start = { index, term };
    const batch = createWriteBatch();
    group.storage.putStart(batch, start);
    await this.#writeLog(batch, true);
    group.storage.startWritten(start);
    group.isRestoring = false;
    group.shown = Math.max(group.shown, index);
    group.machine.applied();
    group.restored(start);
  }

  async #apply(works: readonly Work[]): Promise<void> {
    const batch = createWriteBatch();
    const applied = works.map((work) => this.#put(batch, work));
    const sync = works.some(({ group }) => group.machine.beginsGroups === true);
    if (batch.count > 0) await this.#writeData(batch, sync);
    for (const [at, work] of works.entries()) {
      const done = applied[at] ?? [];
      work.group.shown = Math.max(work.group.shown, done.at(-1)?.entry.index ?? 0);
      work.group.machine.applied();
      work.group.show(done);
      this.#answer(work);
    }
  }

  /** Applies entries to the batch, skipping those that a snapshot already covers. */
  #put(batch: WriteBatch, { group, message }: Work): readonly Applied[] {
    const entries = message.entries.filter(({ index }) => index > group.applied.index);
    const applied = entries.map((entry): Applied => {
      const { change, data } = entry;
      if (change === null) {
        const refusals = splitProposals(data).map((each) => group.machine.apply(batch, each));
        group.take(entry, null);
        return { entry, refusals };
      }
      // Raft's automatic exit from a joint configuration has no context for the state machine.
      const isAutoLeave = change.changes.length === 0 && change.context.length === 0;
      const refusal = isAutoLeave ? null : group.machine.applyChange(batch, change.context);
      group.take(entry, refusal === null ? group.node.applyChange(change) : null);
      return { entry, refusals: [refusal] };
    });
    if (entries.length > 0) {
      batch.put("raft", appliedKey(group.id), encodeApplied(group.applied));
    }
    return applied;
  }

  async #compact(logs: readonly LongLog[]): Promise<void> {
    const mark = createWriteBatch();
    for (const { group } of logs) {
      mark.put("raft", appliedKey(group.id), encodeApplied(group.applied));
    }
    // This synced write also makes all earlier data writes durable.
    await this.#writeData(mark, true);
    const batch = createWriteBatch();
    const starts = logs.flatMap(({ end: index, group: { isRestoring, storage } }) => {
      // A snapshot that is being applied sets the log's start itself.
      if (isRestoring) return [];
      const term = storage.term(index);
      return term === null || index < storage.firstIndex ? [] : [{ storage, at: { index, term } }];
    });
    for (const { at, storage } of starts) storage.putStart(batch, at);
    if (batch.count === 0) return;
    await this.#writeLog(batch, false);
    for (const { at, storage } of starts) storage.startWritten(at);
  }

  #writeLog(batch: WriteBatch, sync: boolean): Promise<void> {
    return this.#write(this.#deps.logs, batch, sync);
  }

  #writeData(batch: WriteBatch, sync: boolean): Promise<void> {
    return this.#dataWrites.run(() => this.#write(this.#deps.data, batch, sync));
  }

  /** A synced data write that may delete key ranges. */
  #replaceData(batch: WriteBatch): Promise<void> {
    const { data } = this.#deps;
    return this.#dataWrites.run(async () => {
      await this.#write(data, await withPlainDeletes(data, batch), true);
    });
  }

  /** Retries while the engine is `busy`, which means that nothing was written and is temporary. */
  async #write(engine: Engine, batch: WriteBatch, sync: boolean): Promise<void> {
    for (;;) {
      try {
        await engine.write(batch, { sync });
        return;
      } catch (error) {
        if (errorCode(error) !== "busy") throw error;
        await this.#env.clock.sleep(busyMs);
      }
    }
  }

  /**
   * A disk failure stops all groups on this node; the other nodes continue without it. Later work
   * is not started, because its responses would also acknowledge the lost write.
   */
  async #guard(work: () => Promise<void>): Promise<void> {
    if (this.#failure !== null) return;
    try {
      await work();
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      this.#fail(error);
    }
  }

  #fail(error: IoError): void {
    this.#failure ??= new IoError(
      "busy",
      `this node has stopped accepting writes: ${error.message}`,
      error,
    );
    const what = this.#isStale
      ? "this node's Raft log lacks acknowledged entries"
      : "this node's disk has failed";
    this.#env.log.error(what, { error: errorMessage(error) });
    for (const group of this.#groups.values()) group.fail();
  }
}

/** A batching queue: work that arrives while a batch runs forms the next batch. */
class Queue {
  readonly #work: (works: readonly Work[]) => Promise<void>;
  #waiting: Work[] = [];
  #isBusy = false;

  constructor(work: (works: readonly Work[]) => Promise<void>) {
    this.#work = work;
  }

  add(work: Work): void {
    this.#waiting.push(work);
    if (!this.#isBusy) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isBusy = true;
    // Let the other work of this round join the batch.
    await Promise.resolve();
    while (this.#waiting.length > 0) await this.#work(this.#waiting.splice(0));
    this.#isBusy = false;
  }
}

/**
 * Returns true for an empty append that only carries the commit index to a follower that was sent
 * all entries. It can be dropped, which also saves the response: the next append or heartbeat
 * carries the index too. There are two exceptions. After a heartbeat response, the append is what
 * detects lost entries. And if it commits a membership change, a removed peer gets no later
 * message.
 */
function carriesOnlyCommit(
  { answered, applied, node, storage }: Group,
  { commit, entries, to, type }: Message,
): boolean {
  if (type !== "append" || entries.length > 0 || answered.has(to)) return false;
  if (storage.mayChangeMembers(applied.index + 1, commit)) return false;
  const { lastIndex, progress } = node.status;
  const follower = progress.get(to);
  return follower?.state === "replicate" && follower.next > lastIndex;
}

function hardStateOf({ commit, term, vote }: Message) {
  return term === 0 ? null : { commit, term, vote };
}
