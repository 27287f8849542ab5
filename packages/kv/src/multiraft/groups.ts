// Multi-Raft: runs many groups in one process over a log engine and a data engine. This file opens
// and ticks the groups and routes requests and messages to them; rounds.ts does the work that
// results.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { ConfChange, Message, MessageType, PeerId } from "@sampan/raft";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { AckTimes, type NodeOf } from "./ack-times.ts";
import { AwakeGroups } from "./awake-groups.ts";
import { healthyNode, isFit, mayTakeLeader, type NodeHealth, type PdLink } from "./fitness.ts";
import { Group, type GroupOptions } from "./group.ts";
import { GroupEngines } from "./group-engines.ts";
import { appliedKey, type GroupId, logOf, putNewGroup } from "./group-records.ts";
import type { HibernationDeps } from "./hibernation.ts";
import { compactLogs } from "./log-compaction.ts";
import { LogReader } from "./log-reader.ts";
import { type LogLimits, LongLogs, trimCaches } from "./long-logs.ts";
import { Rounds } from "./rounds.ts";
import { isHungScore, isSlowScore } from "./slow-score.ts";
import { SnapshotBudget } from "./snapshots/snapshot-budget.ts";
import type { TableSender } from "./snapshots/table-sender.ts";
import { provesStaleLog, staleMark } from "./stale-log.ts";
import { Starvation } from "./starvation.ts";
import { StepDown } from "./step-down.ts";

export interface ReplicationDeps {
  /** The caller owns and closes both engines. */
  readonly logs: Engine;
  readonly data: Engine;
  /** Sends to the peer `message.to`. Messages may be delayed or lost. Must not throw. */
  readonly send: (group: GroupId, message: Message, rests?: boolean) => void;
  /**
   * Returns the health that a peer's node has reported, or null if it is silent. If absent, this
   * node never steps down by itself.
   */
  readonly healthOf?: (group: GroupId, peer: PeerId) => NodeHealth | null;
  /** Returns the state of a peer's node. Call `reviewHibernating` whenever that changes. */
  readonly stateOf?: HibernationDeps["stateOf"];
  /** If absent, a peer's ID is that of its node. */
  readonly nodeOf?: NodeOf;
  /** Called when a group is opened, wakes, begins to hibernate or is closed. */
  readonly onAwake?: (group: GroupId, isAwake: boolean) => void;
  /**
   * While this returns true, the node reports that it is starved, so its followers wait longer. It also
   * waits longer for them, because they apply the same entries and so pause at the same moments.
   */
  readonly expectsPauses?: () => boolean;
  /** If absent, every snapshot is one message. */
  readonly tables?: TableSender | undefined;
}

export interface ReplicationOptions extends LogLimits {
  readonly tickMs: number;
  /**
   * A group that is idle for this long hibernates: it sends no heartbeats and holds no elections,
   * so the caller must say which nodes are down. If absent, groups never hibernate.
   */
  readonly hibernateAfterMs?: number;
  /** The pace of awake-groups.ts. */
  readonly wakesPerTick?: number | undefined;
}

/** A follower campaigns after one to two times this many ticks without a message from a leader. */
const electionTicks = 10;
/** A leader that expects pauses waits this many election timeouts for a quorum. That lengthens no lease. */
const patientQuorumTimeouts = 5;
/** While elections keep failing, that timeout grows by up to this factor. */
const electionBackoffMax = 4;
/** The heartbeat interval. Two heartbeats may be lost without causing an election. */
const heartbeatTicks = 3;
/** While many groups are awake, their heartbeats add up, so they hibernate after this many idle ticks. */
const crowdedQuietTicks = 5;
/**
 * The lease as a fraction of the election timeout. A follower withholds its vote for one tick less
 * than the timeout, because its first tick may come immediately. The rest allows each of the two
 * clocks to drift by 5%.
 */
const leaseShare = 0.8;
/** What a peer may be sent before it acknowledges. On a slow link, it waits in memory. */
const inflight = { messagesMax: 256, bytesMax: 16 * 1024 * 1024 };
/** The memory limit for the entries that wait for a slow disk. A healthy one gets twice as much. */
const backlogBytesMax = 64 * 1024 * 1024;
/** At that limit these messages are dropped. Their senders repeat them. */
const backlogTypes: ReadonlySet<MessageType> = new Set(["append", "snapshot", "pre-vote"]);
/** The time limit for the leader transfers of a node that is stopping. */
const resignMsMax = 5_000;
const resignPollMs = 20;

export class Groups {
  readonly #env: Env;
  readonly #deps: ReplicationDeps;
  readonly #options: ReplicationOptions;
  readonly #groups = new Map<GroupId, Group>();
  readonly #awake: AwakeGroups;
  readonly #hibernation: HibernationDeps;
  readonly #longLogs: LongLogs;
  readonly #engines: GroupEngines;
  readonly #ackTimes: AckTimes;
  readonly #rounds: Rounds;
  readonly #stepDown: StepDown;
  readonly #starvation = new Starvation((group, peer) => this.#healthOf(group, peer));
  #health = healthyNode;
  #isBacklogFull = false;
  #isStale = false;
  readonly #leaseMs: number;
  /**
   * Monotonic. No votes are granted before this: a lease promised before a restart may still hold.
   */
  readonly #mayVoteMs: number;
  #compacting: Promise<void> | null = null;
  readonly #snapshotBudget: SnapshotBudget;
  /** True after `run` has ended, when no request could complete. */
  #isOver = false;

  constructor(env: Env, deps: ReplicationDeps, options: ReplicationOptions) {
    this.#env = env;
    this.#deps = deps;
    this.#options = options;
    this.#snapshotBudget = new SnapshotBudget(options.memoryBytes);
    this.#leaseMs = leaseShare * electionTicks * options.tickMs;
    this.#mayVoteMs = env.clock.monotonic() + (electionTicks - 1) * options.tickMs;
    const { clock } = env;
    const { data, logs, send, nodeOf = (_, peer) => peer, stateOf = () => "up" } = deps;
    this.#awake = new AwakeGroups(clock, options.wakesPerTick);
    this.#hibernation = { clock, stateOf, onChange: (id) => this.#track(id) };
    this.#longLogs = new LongLogs(options);
    const onFailure = (error: IoError) => this.#stopGroups(error);
    this.#engines = new GroupEngines({ clock, data, logs, onFailure });
    this.#ackTimes = new AckTimes(clock, nodeOf);
    this.#rounds = new Rounds({
      clock,
      ackTimes: this.#ackTimes,
      engines: this.#engines,
      groups: this.#groups,
      logReader: new LogReader(env, {
        isOpen: (group) => this.#rejection === null && this.#groups.get(group.id) === group,
        schedule: (group) => this.wake(group),
      }),
      snapshotBudget: this.#snapshotBudget,
      send,
    });
    this.#stepDown = new StepDown(env, {
      groups: () => this.#groups.values(),
      awake: this.#awake.groups,
      healthOf: (group, peer) => this.#healthOf(group, peer),
      wake: (group) => this.wake(group),
      electionTicks,
    });
  }

  /** Bootstraps a new group. Call it on each initial member before the first `open`. */
  async create(id: GroupId, voters: readonly number[]): Promise<void> {
    const batch = createWriteBatch();
    putNewGroup(batch, id, { voters, learners: [] });
    await this.#deps.data.write(batch, { sync: true });
  }

  async open(options: GroupOptions): Promise<Group> {
    const room = this.#snapshotBudget;
    const settings = {
      leaseMs: this.#leaseMs,
      room,
      hibernation: this.#hibernation,
      tables: this.#deps.tables,
      electionTicks,
      electionBackoffMax,
      heartbeatTicks,
      inflight,
    };
    const group = await Group.open(this.#env, this.#deps, options, settings);
    this.#groups.set(options.id, group);
    this.#track(group.id);
    if (options.mayWait === true && this.#awake.areMany) group.hibernation.postpone();
    this.wake(group);
    return group;
  }

  #track(id: GroupId): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#awake.update(group);
    this.#longLogs.update(group);
    this.#deps.onAwake?.(id, !group.isHibernating);
  }

  get awake(): Pick<AwakeGroups, "groups" | "queueLength"> {
    return this.#awake;
  }

  /** True if an engine has failed. The node must be restarted. */
  get hasFailed(): boolean {
    return this.#engines.failure !== null;
  }

  /** True if the failure is a log that lacks acknowledged entries. A restart does not fix that. */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** This node's health, which the caller must report to the other nodes. */
  get health(): NodeHealth {
    return this.#health;
  }

  setPdLink(pdLink: PdLink): void {
    if (pdLink !== this.#health.pdLink) this.#health = { ...this.#health, pdLink };
  }

  /** The number of snapshots applied to the data, or null while one is being applied. */
  get ingested(): number | null {
    return this.#rounds.storage.ingested;
  }

  /** Resolves when the snapshots that were accepted so far are written, or have failed. */
  untilIngested(): Promise<void> {
    return this.#engines.untilDataWritten();
  }

  has(id: GroupId): boolean {
    return this.#groups.has(id);
  }

  /** Resolves when the group's pending storage operations are done. */
  async close(group: Group): Promise<void> {
    this.#groups.delete(group.id);
    this.#awake.delete(group);
    this.#longLogs.delete(group);
    this.#deps.onAwake?.(group.id, false);
    this.#rounds.cancel(group);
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
    await this.#engines.guard(() => this.#engines.replaceData(batch));
    await this.forgetLog(id);
  }

  /** Deletes the log of a group that is not open. If `hasFailed` afterwards, it may still exist. */
  async forgetLog(id: GroupId): Promise<void> {
    const { lower, upper } = logOf(id);
    const batch = createWriteBatch();
    batch.deleteRange("raft", lower, upper);
    await this.#engines.guard(() => this.#engines.writeLog(batch, true));
  }

  /**
   * Handles a message from a peer, and ignores one for an unknown group. `rests` marks the leader's
   * last heartbeat before hibernation.
   */
  receive(id: GroupId, message: Message, rests = false): void {
    const group = this.#groups.get(id);
    if (group === undefined || this.#engines.failure !== null) return;
    if (provesStaleLog(group.node, message)) {
      this.#isStale = true;
      this.#engines.fail(
        new IoError("stale-disk", `Raft group ${id} has lost entry ${message.commit}`),
      );
      return;
    }
    if (this.#ignores(group, message) || group.hibernation.ignores(message)) return;
    const isVoteRequest = message.type === "vote" || message.type === "pre-vote";
    if (isVoteRequest && this.#env.clock.monotonic() < this.#mayVoteMs) return;
    // Only a leader's messages count: peers that were removed together send each other votes
    // forever.
    if (message.type === "append" || message.type === "heartbeat") group.hearLeader(message);
    if (message.type === "heartbeat-response") group.responded.add(message.from);
    if (message.type === "append-response") this.#ackTimes.acknowledged(id, message);
    if (group.hibernation.isActivity(message)) group.wake();
    if (isVoteRequest) group.hibernation.forgetLostLeader(electionTicks * this.#options.tickMs);
    group.node.step(message);
    if (rests) group.hibernation.announce(message);
    this.wake(group);
    // The state machine must see whether this snapshot is accepted before the next one arrives.
    if (message.type === "snapshot") this.#rounds.run();
  }

  #ignores(group: Group, { from, type }: Message): boolean {
    if (this.#isBacklogFull && backlogTypes.has(type)) return true;
    if (type === "timeout-now") {
      const leader = this.#healthOf(group, from) ?? healthyNode;
      return !isFit(this.#health) && !mayTakeLeader(this.#health, leader);
    }
    if (type !== "heartbeat-response" || !group.needsSnapshot(from)) return false;
    // The response would make Raft send a snapshot, which a hung disk cannot take.
    return isHungScore(this.#healthOf(group, from)?.slowScore ?? 0);
  }

  #healthOf(group: Group, peer: PeerId): NodeHealth | null {
    return this.#deps.healthOf?.(group.id, peer) ?? null;
  }

  /**
   * Returns false if the peer's node is silent, or less fit to lead than this one. A transfer to it
   * would stop the group's writes for a while.
   */
  mayHandOver(group: Group, to: PeerId): boolean {
    const health = this.#healthOf(group, to);
    return health !== null && mayTakeLeader(health, this.#health);
  }

  /**
   * Transfers all leaderships, and accepts none from now on. Resolves when the groups have their new
   * leaders, or after a few seconds. A group without another peer that can lead keeps its leader.
   */
  async resign(): Promise<void> {
    const { clock } = this.#env;
    const endMs = clock.monotonic() + resignMsMax;
    this.#health = { ...this.#health, isStopping: true };
    while (this.#rejection === null && clock.monotonic() < endMs) {
      if (this.#stepDown.isDone(this.#health)) return;
      this.#stepDown.transfer(this.#health);
      await clock.sleep(resignPollMs);
    }
  }

  /** Reports a message that the transport could not send. The leader then probes the receiver. */
  lost(id: GroupId, { to, type }: Message): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    if (type === "snapshot") group.node.reportSnapshot(to, false);
    else if (type === "append") group.node.reportUnreachable(to);
    else return;
    if (group.isHibernating) group.wake();
    this.wake(group);
  }

  /** Queues the hibernating groups that must wake because a node has failed or returned. */
  reviewHibernating(): void {
    this.#awake.review(this.#groups.values());
  }

  /** Schedules the group for the next round. Call it after any call to the group's Raft node. */
  wake(group: Group): void {
    this.#rounds.schedule(group);
  }

  /** See `StorageWork.hurry`. */
  hurryApplying(): void {
    this.#rounds.storage.hurry();
  }

  /** See `Proposals.propose`. */
  propose(group: Group, change: Uint8Array): Promise<void> {
    const rejection = this.#rejection;
    if (rejection !== null) return Promise.reject(rejection);
    const proposed = group.proposals.propose(change);
    this.wake(group);
    return proposed;
  }

  /** Like `propose`, for a membership change. */
  proposeChange(group: Group, change: ConfChange): Promise<void> {
    const rejection = this.#rejection;
    if (rejection !== null) return Promise.reject(rejection);
    const proposed = group.proposals.proposeChange(change);
    this.wake(group);
    return proposed;
  }

  /** See `Reads.read`. */
  read(group: Group, index: number | null = null): Promise<void> {
    const rejection = this.#rejection;
    if (rejection !== null) return Promise.reject(rejection);
    // A leader also reads before it grants a follower's read, which needs the appends first.
    this.#rounds.hurry(group);
    const read = group.reads.read(index);
    this.wake(group);
    return read;
  }

  get #rejection(): IoError | null {
    if (this.#engines.failure !== null) return this.#engines.failure;
    return this.#isOver ? new IoError("closed", "this node is shutting down") : null;
  }

  /**
   * Ticks the groups and compacts logs until the signal is aborted, then rejects pending requests.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { hibernateAfterMs = Infinity, tickMs } = this.#options;
    const { clock } = this.#env;
    let tickedMs = clock.monotonic();
    while (!signal.aborted && this.#engines.failure === null) {
      if (!(await sleepUnlessAborted(clock, tickMs, signal))) break;
      const missedTicks = Math.max(0, Math.round((clock.monotonic() - tickedMs) / tickMs) - 1);
      tickedMs = clock.monotonic();
      this.#checkCpu(missedTicks);
      this.#checkDisk();
      this.#stepDown.tick(this.#health);
      this.#awake.tick(missedTicks);
      const isCrowded = this.#awake.areMany && hibernateAfterMs < Infinity;
      const quietMs = isCrowded ? crowdedQuietTicks * tickMs : hibernateAfterMs;
      const quorumTimeouts = this.#deps.expectsPauses?.() === true ? patientQuorumTimeouts : 1;
      for (const group of this.#awake.groups) {
        group.look();
        group.node.quorumTimeouts = quorumTimeouts;
        // A campaign would add to the backlog.
        const mayTick = !this.#isBacklogFull || group.node.status.role === "leader";
        if (mayTick && !this.#starvation.skipsTick(group)) group.node.tick(missedTicks);
        group.reads.retry();
        group.reads.renewLease();
        for (const message of group.wakeSilentLeader(electionTicks)) {
          this.#deps.send(group.id, message);
        }
        this.wake(group);
        // A heartbeat of this tick would arrive after the hibernation message and wake the
        // follower.
        if (group.node.hasReady) continue;
        for (const message of group.hibernateIfIdle(quietMs)) {
          this.#deps.send(group.id, message, true);
        }
      }
      this.#startCompaction();
    }
    this.#rounds.stop();
    await this.#compacting;
    // A failure is safe to ignore: a disk that cannot store the mark cannot store a vote either.
    if (this.#isStale) await this.#engines.writeLog(staleMark(), true).catch(() => undefined);
    this.#isOver = true;
    for (const group of this.#groups.values()) group.close();
  }

  #checkDisk(): void {
    this.#engines.tick();
    const { slowScore } = this.#engines;
    const isSlow = isSlowScore(slowScore);
    if (isSlow !== isSlowScore(this.#health.slowScore)) {
      if (isSlow) this.#env.log.warn("the disk is slow or hung: moving leaders to healthy nodes");
      else this.#env.log.info("the disk is no longer slow: accepting leaders again");
    }
    if (slowScore !== this.#health.slowScore) this.#health = { ...this.#health, slowScore };
    // A healthy store that catches up also appends entries faster than it applies them.
    this.#isBacklogFull = this.#measureBacklogBytes() > (isSlow ? 1 : 2) * backlogBytesMax;
  }

  #checkCpu(missedTicks: number): void {
    this.#starvation.tick(missedTicks);
    const isStarved = this.#starvation.isStarved || this.#deps.expectsPauses?.() === true;
    if (isStarved !== (this.#health.isStarved ?? false))
      this.#health = { ...this.#health, isStarved };
  }

  #measureBacklogBytes(): number {
    let bytes = this.#rounds.storage.measureWaitingBytes();
    for (const group of this.#awake.groups) bytes += group.measureUnappliedBytes();
    return bytes;
  }

  /** Compacts in the background, so that a slow disk does not delay ticks and heartbeats. */
  #startCompaction(): void {
    const groups = [...this.#awake.groups];
    trimCaches(groups, this.#options);
    if (this.#compacting !== null) return;
    const long = this.#longLogs.take(groups);
    if (long.length === 0) return;
    this.#compacting = this.#engines
      .guard(() => compactLogs(this.#engines, long))
      .finally(() => {
        this.#compacting = null;
      });
  }

  #stopGroups(error: IoError): void {
    const what = this.#isStale
      ? "this node's Raft log lacks acknowledged entries"
      : "this node's disk has failed";
    this.#env.log.error(what, { error: errorMessage(error) });
    for (const group of this.#groups.values()) group.fail();
  }
}
