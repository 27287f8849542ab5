// The regions of a replicated store. Each region is a Raft group in which the store has one peer.
//
// - Split: the new regions exist once the entry is applied, and each gets its own group.
// - Message for an unknown group: the store creates an uninitialized peer, which receives a
//   snapshot. It does not if the range overlaps a local region, whose split has yet to be applied.
// - Removal: the region's data and log are deleted. A tombstone remains, because delayed messages
//   could otherwise recreate the peer.
// - Merge: the source's peer is destroyed in the write in which another region takes its range.

import { assert, type Env, errorMessage, IoError } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Message } from "@sampan/raft";
import {
  changePeers,
  HeldRegions,
  isMergedAway,
  type PeerChange,
  type PeerId,
  peerOnStore,
  type Region,
  RegionActivity,
  type RegionId,
  regionRange,
  type StoreId,
} from "../../core/index.ts";
import type { Engine, WriteBatch } from "../../engine/engine.ts";
import { healthyNode, isFit, type NodeHealth, type PdLink } from "../../multiraft/fitness.ts";
import type { Group } from "../../multiraft/group.ts";
import { appliedKey, logOf, putNewGroup } from "../../multiraft/group-records.ts";
import { Groups, type ReplicationOptions } from "../../multiraft/groups.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { isHungScore } from "../../multiraft/slow-score.ts";
import { deleteRows } from "../../multiraft/state-machine.ts";
import { MergeSources } from "../merge/merge-sources.ts";
import {
  decodeRegion,
  deleteRegion,
  putLeft,
  putRegion,
  readDoubts,
  readLeft,
  readRegions,
} from "../store-records.ts";
import { keepalive, Neighbours, noRegion } from "./neighbours.ts";
import { PeerRoutes } from "./peer-routes.ts";
import { PlannedChanges } from "./planned-changes.ts";
import { confChangeOf, membersOf } from "./raft-members.ts";
import { encodeChanges, encodeMergeStep, encodeSplit, type MergeStep } from "./region-entry.ts";
import { RegionReplica, regionOfSnapshot, staleRegion } from "./region-replica.ts";
import { createTableSender, type RegionTables } from "./send-tables.ts";

export interface ReplicasDeps {
  /** The caller remains responsible for closing both engines. */
  readonly logs: Engine;
  readonly data: Engine;
  /** See `ReplicationDeps.send`. */
  readonly send: (store: StoreId, envelope: Envelope) => void;
  /** If absent, every snapshot is one message. */
  readonly tables?: RegionTables | undefined;
}

export interface ReplicasOptions extends ReplicationOptions {
  readonly storeId: StoreId;
}

/** Writes the cluster's first region. Each of the region's stores does this. */
export function putFirstRegion(batch: WriteBatch, region: Region): void {
  putRegion(batch, region);
  putNewGroup(batch, region.id, membersOf(region));
}

type AddChanges = (batch: WriteBatch) => void;

interface Replica {
  readonly machine: RegionReplica;
  readonly group: Group;
}

/** Limit on the regions for which a vote is buffered until a split creates them. */
const earlyMax = 1_024;
/** The tombstone of a merged region, which no later peer can pass. */
const mergedEpoch = { confVersion: Number.MAX_SAFE_INTEGER, version: 0 };

export class Replicas {
  /** The regions after all entries that have been submitted to the engine. */
  readonly held = new HeldRegions();
  readonly activity = new RegionActivity(this.held);
  readonly sources: MergeSources;
  readonly planned = new PlannedChanges();
  /** Called when a region's freeze has become durable on this store. */
  onFrozen: (source: Region) => void = () => undefined;
  /** Called when a target applies a merge, before any request sees its new range. */
  onMerged: (source: RegionId, target: RegionId) => void = () => undefined;
  readonly #env: Env;
  readonly #parts: ReplicasDeps;
  readonly storeId: StoreId;
  readonly #groups: Groups;
  readonly neighbours: Neighbours;
  readonly #replicas = new Map<RegionId, Replica>();
  readonly #routes = new PeerRoutes(this.held);
  /** Tombstones: for each region that the store has left, the conf version that removed it. */
  #left: Map<RegionId, number> = new Map();
  /** Votes that arrived before the split that creates their region. */
  readonly #early = new Map<RegionId, Envelope>();
  /**
   * Serializes the creation and removal of peers: a message for a region may arrive while a split
   * creates it.
   */
  readonly #openings = new Mutex();

  private constructor(
    env: Env,
    parts: ReplicasDeps,
    options: ReplicasOptions,
    doubts: Map<RegionId, number>,
  ) {
    this.sources = new MergeSources(this.held, doubts);
    this.#env = env;
    this.#parts = parts;
    this.storeId = options.storeId;
    const { data, logs } = parts;
    const send = (id: RegionId, message: Message, rests = false) => {
      const to = this.#routes.storeOf(id, message.to);
      if (to === null) return;
      parts.send(to, { group: id, message, about: this.#routes.about(id, message), rests });
    };
    this.neighbours = new Neighbours(env, (store) => this.#sendKeepalive(store));
    // No store has the ID 0.
    const storeOf = (id: RegionId, peer: PeerId) =>
      this.held.byId(id)?.peers.find((each) => each.id === peer)?.storeId ?? 0;
    const healthOf = (id: RegionId, peer: PeerId) => this.neighbours.healthOf(storeOf(id, peer));
    const stateOf = (id: RegionId, peer: PeerId) => this.neighbours.stateOf(storeOf(id, peer));
    const onAwake = (id: RegionId, isAwake: boolean) => this.activity.setAwake(id, isAwake);
    const tables = parts.tables && createTableSender(env, parts.tables, this.#routes);
    this.#groups = new Groups(
      env,
      { logs, data, send, nodeOf: storeOf, healthOf, stateOf, onAwake, tables },
      options,
    );
  }

  static async open(env: Env, parts: ReplicasDeps, options: ReplicasOptions): Promise<Replicas> {
    const replicas = new Replicas(env, parts, options, await readDoubts(parts.data));
    const regions = await readRegions(parts.data);
    replicas.held.put(regions);
    replicas.#left = await readLeft(parts.data);
    for (const region of regions) replicas.sources.track(region);
    await replicas.#forgetMergedLogs();
    // In key order: a target may apply a merge as soon as it is open, and needs its source then.
    for (const region of replicas.held.all) {
      // The process may have crashed between applying a removal and deleting the region's data.
      if (peerOnStore(region, options.storeId) === null) replicas.leave(region);
      else await replicas.#open(region, true);
    }
    return replicas;
  }

  /** True if a disk has rejected a write. Only a restart recovers from that. */
  get hasFailed(): boolean {
    return this.#groups.hasFailed;
  }

  /** See `Groups.isStale`. */
  get isStale(): boolean {
    return this.#groups.isStale;
  }

  get health(): NodeHealth {
    return this.#groups.health;
  }

  /** See `Groups.resign`. */
  resign(): Promise<void> {
    const resigning = this.#groups.resign();
    for (const store of this.#storesOfRegions()) this.#sendKeepalive(store);
    return resigning;
  }

  /** See `Groups.ingested`. */
  get ingested(): number | null {
    return this.#groups.ingested;
  }

  /** See `Groups.untilIngested`. */
  untilIngested(): Promise<void> {
    return this.#groups.untilIngested();
  }

  /** Drives the Raft groups and the keepalives until the signal is aborted. */
  async run(signal: AbortSignal, isFull?: (store: StoreId) => boolean): Promise<void> {
    const isHung = (store: StoreId) => isHungScore(this.#healthOf(store)?.slowScore ?? 0);
    const stuck = () => [...this.held.stores].filter((store) => isHung(store) || isFull?.(store));
    const changed = () => this.#groups.reviewHibernating();
    const setPdLink = (link: PdLink) => this.#groups.setPdLink(link);
    await Promise.all([
      this.#groups.run(signal),
      this.neighbours.run(
        { all: () => this.#storesOfRegions(), changed, setPdLink, stuck },
        signal,
      ),
    ]);
  }

  /** Returns null if the store has no peer of the region, or has not opened it yet. */
  group(id: RegionId): Group | null {
    return this.#replicas.get(id)?.group ?? null;
  }

  /**
   * Proposes a write and resolves once this store has applied it. `region` is the version that the
   * keys were checked against. The `IoError` codes `stale-region`, `not-leader` and `superseded`
   * mean that the write was not applied and never will be.
   */
  write(region: Region, batch: WriteBatch): Promise<void> {
    return this.#propose(region, () => encodeChanges(region, batch));
  }

  /** Proposes a split. `parts` comes from core's `splitRegion`. */
  split(region: Region, parts: readonly Region[]): Promise<void> {
    return this.planned.propose(region, () =>
      this.#propose(region, () => encodeSplit(region, parts)),
    );
  }

  /** Proposes a step of a merge for exactly this epoch of the region, and resolves like `write`. */
  proposeMerge(region: Region, step: MergeStep): Promise<void> {
    return this.planned.propose(region, () =>
      this.#propose(region, () => encodeMergeStep(region, step)),
    );
  }

  /** See `MergeSources.isAborted`. */
  isMergeAborted(source: Region): boolean {
    return this.sources.isAborted(source, this.#left.get(source.mergingInto?.id ?? noRegion) ?? 0);
  }

  /** Returns whether every peer has caught up on a healthy store. Only the leader can tell. */
  areAllPeersUp({ id, peers }: Region): boolean {
    return peers.every(({ id: peer, storeId }) => {
      const health = this.#healthOf(storeId);
      return health !== null && isFit(health) && this.isCurrent(id, peer);
    });
  }

  /**
   * Proposes a membership change, and resolves like `write`. Fails with `busy` if another change is
   * in progress or the new voter has not caught up. A leader that is to lose its vote starts a
   * leader transfer and also fails with `busy`; the caller retries.
   */
  changePeers(region: Region, change: PeerChange): Promise<void> {
    const replica = this.#replicas.get(region.id);
    if (replica === undefined) return Promise.reject(notHere(region.id));
    const { group, machine } = replica;
    const next = changePeers(region, change);
    if (next === null || machine.region?.epoch.confVersion !== region.epoch.confVersion) {
      return Promise.reject(staleRegion(region));
    }
    const votesIn = ({ peers }: Region, peer: PeerId) => {
      return peers.some(({ id, role }) => id === peer && role !== "learner");
    };
    const promoted = next.peers.filter(({ id }) => votesIn(next, id) && !votesIn(region, id));
    const isReady = promoted.every(({ id }) => this.isCurrent(region.id, id));
    if (!isReady) return Promise.reject(new IoError("busy", "the new peer has not caught up yet"));
    const own = group.node.status.id;
    if (votesIn(region, own) && !votesIn(next, own)) {
      const heir = next.peers.find(({ id, role }) => {
        const mayLead = role === "voter" && this.#groups.mayHandOver(group, id);
        return mayLead && this.isCurrent(region.id, id);
      });
      if (heir !== undefined) this.handOver(region.id, heir.id);
      return Promise.reject(
        new IoError("busy", "leadership must be transferred to another peer first"),
      );
    }
    return this.#groups.proposeChange(group, confChangeOf(change, next));
  }

  /**
   * Starts a leader transfer. It has no effect if this store is not the leader or the target does
   * not take over. Returns false if it was not tried; see `Groups.mayHandOver`.
   */
  handOver(id: RegionId, to: PeerId): boolean {
    const group = this.group(id);
    if (group === null || !this.#groups.mayHandOver(group, to)) return false;
    group.handOver(to);
    this.#groups.wake(group);
    return true;
  }

  /**
   * Returns whether a peer has caught up, apart from the latest entries. Only the leader tracks
   * progress, so on a follower it returns false for other peers.
   */
  isCurrent(id: RegionId, peer: PeerId): boolean {
    const status = this.group(id)?.node.status;
    return peer === status?.id || status?.progress.get(peer)?.state === "replicate";
  }

  /** Uninitialized peers are always among the awake groups. */
  get awake(): Groups["awake"] {
    return this.#groups.awake;
  }

  /** Returns the region of a local peer, as far as it is known even if the peer is uninitialized. */
  regionOf(id: RegionId): Region | null {
    return this.#routes.regionOf(id);
  }

  /** Destroys the local peer if `other`, from PD, proves that its region was merged away. */
  leaveIfMerged(id: RegionId, other: Region): void {
    const known = this.regionOf(id);
    if (known === null || !isMergedAway(known, other) || this.sources.isPinned(known)) return;
    this.leave({ id, epoch: mergedEpoch });
  }

  /**
   * Destroys the local peer if `region`, from PD or another store, is newer and does not list it.
   */
  leaveIfRemoved(region: Region): void {
    const replica = this.#replicas.get(region.id);
    const known = replica?.machine.region ?? this.regionOf(region.id);
    if (replica === undefined || known === null) return;
    const { id: peer } = replica.group.node.status;
    const isNewer = region.epoch.confVersion > known.epoch.confVersion;
    if (isNewer && region.peers.every(({ id }) => id !== peer)) this.leave(region);
  }

  /**
   * Destroys the local peer and its data. `region` is the version that no longer lists the peer.
   */
  leave({ epoch, id }: Pick<Region, "epoch" | "id">): void {
    this.#later(async () => {
      if (!this.#replicas.delete(id) && this.held.byId(id) === null) return;
      this.#left.set(id, epoch.confVersion);
      await this.#groups.remove(id, (batch) => {
        const region = this.held.byId(id);
        if (region !== null) deleteRows(batch, regionRange(region));
        this.sources.skipEntries(batch, id, null);
        this.#putTombstone(batch, { epoch, id });
      });
      this.held.delete(id);
      this.#routes.forget(id);
    });
  }

  /** For each region that the store has left, the conf version that removed it. */
  get tombstones(): ReadonlyMap<RegionId, number> {
    return this.#left;
  }

  /**
   * Destroys the local peer of a region for good, and creates `regions` around its rows, in one
   * write. `prepare` returns null to do nothing, or a function that adds more changes to the write.
   */
  replace(id: RegionId, regions: readonly Region[], prepare: () => AddChanges | null) {
    return this.#openings.run(async () => {
      const addChanges = prepare();
      if (addChanges === null) return;
      const replica = this.#replicas.get(id);
      if (replica !== undefined) replica.machine.isMergedAway = true;
      if (this.#replicas.delete(id)) this.#left.set(id, mergedEpoch.confVersion);
      await this.#groups.remove(id, (batch) => {
        addChanges(batch);
        for (const region of regions) putFirstRegion(batch, region);
        if (replica !== undefined) this.#putTombstone(batch, { id, epoch: mergedEpoch });
      });
      if (this.hasFailed) return;
      this.held.delete(id);
      this.#routes.forget(id);
      this.held.put(regions);
      for (const region of regions) (await this.#open(region)).node.campaign();
    });
  }

  /**
   * Resolves once this store has applied every write that any store acknowledged before the call.
   */
  read({ id }: Region): Promise<void> {
    const group = this.group(id);
    return group === null ? Promise.reject(notHere(id)) : this.#groups.read(group);
  }

  /** Resolves once this store has applied the group's entries up to `index`. Fails like `read`. */
  untilApplied(group: Group, index: number): Promise<void> {
    if (this.group(group.id) !== group) return Promise.reject(notHere(group.id));
    return this.#groups.read(group, index);
  }

  receive(envelope: Envelope): void {
    const { group: id, message, rests } = envelope;
    if (id === noRegion) {
      this.neighbours.heard(message.from, envelope.health ?? healthyNode);
      return;
    }
    if (message.snapshot !== null) {
      const region = regionOfSnapshot(message.snapshot.data);
      if (this.isBlocked(region)) return;
    }
    const known = this.group(id);
    if (known === null) this.#meet(envelope);
    else if (known.node.status.id === message.to) {
      this.#routes.hear(envelope);
      this.#groups.receive(id, message, rests);
    } else if (envelope.about.length > 0) {
      // The message is for this store's next peer, so the current one may have missed its removal.
      this.leaveIfRemoved(decodeRegion(Buffer.from(envelope.about)));
    }
  }

  lost({ group, message }: Envelope): void {
    this.#groups.lost(group, message);
  }

  #propose(region: Region, entry: () => Buffer): Promise<void> {
    const replica = this.#replicas.get(region.id);
    if (replica === undefined) return Promise.reject(notHere(region.id));
    const { group, machine } = replica;
    const isStale = machine.region?.epoch.version !== region.epoch.version;
    return isStale ? Promise.reject(staleRegion(region)) : this.#groups.propose(group, entry());
  }

  #healthOf(store: StoreId): NodeHealth | null {
    return store === this.storeId ? this.health : this.neighbours.healthOf(store);
  }

  #storesOfRegions(): readonly StoreId[] {
    return [...this.held.stores].filter((store) => store !== this.storeId);
  }

  /** A store with a failed disk sends no keepalives, so the others treat it as down. */
  #sendKeepalive(to: StoreId): void {
    if (!this.hasFailed) this.#parts.send(to, keepalive(this.storeId, this.health));
  }

  /**
   * Handles a message for a region of which the store has no peer, and creates one if it should.
   */
  #meet(envelope: Envelope): void {
    const { about, group: id, message } = envelope;
    if (about.length === 0) return;
    const region = decodeRegion(Buffer.from(about));
    const own = peerOnStore(region, this.storeId);
    const left = this.#left.get(id) ?? 0;
    if (own?.id !== message.to || region.epoch.confVersion < left) return;
    if (message.type !== "heartbeat" && this.#early.size < earlyMax) this.#early.set(id, envelope);
    // A new region's election may be waiting for a split that this follower would put off.
    this.#groups.hurryApplying();
    if (this.isBlocked(region)) return;
    this.#later(async () => {
      if (this.#groups.has(id) || this.held.byId(id) !== null) return;
      if (this.#left.get(id) === mergedEpoch.confVersion) return;
      this.#routes.learn(region);
      if (left > 0) {
        // The process may have crashed before the removed peer's log was deleted.
        await this.#groups.forgetLog(id);
        // If that delete failed, the new peer would adopt the previous peer's log.
        if (this.hasFailed) return;
      }
      await this.#openAs(id, { peer: own.id, region: null });
    });
  }

  /** Returns whether a local region prevents a snapshot of this one from being applied now. */
  isBlocked(region: Region): boolean {
    // A peer that is being opened or removed cannot be destroyed until that has ended.
    return this.sources.displacedBy(region)?.some(({ id }) => !this.#replicas.has(id)) ?? true;
  }

  #absorb(batch: WriteBatch, source: Region, target: RegionId): void {
    const local = this.held.byId(source.id);
    const isFrozen = local?.epoch.version === source.epoch.version && this.#replicas.has(source.id);
    assert(isFrozen, `the frozen source ${source.id} of a merge is not on this store`);
    this.#destroyMerged(batch, source.id);
    this.onMerged(source.id, target);
  }

  #makeRoom(batch: WriteBatch, region: Region): void {
    const displaced = this.sources.displacedBy(region);
    assert(displaced !== null, `a snapshot of region ${region.id} overlaps another region`);
    this.sources.skipEntries(batch, region.id, region);
    for (const other of displaced) {
      this.sources.skipEntries(batch, other.id, null);
      deleteRows(batch, regionRange(other));
      this.#destroyMerged(batch, other.id);
    }
  }

  /** Deletes a merged region's records in the batch, and its log once the batch is durable. */
  #destroyMerged(batch: WriteBatch, id: RegionId): void {
    const replica = this.#replicas.get(id);
    if (replica !== undefined) replica.machine.isMergedAway = true;
    this.#replicas.delete(id);
    this.held.delete(id);
    this.#routes.forget(id);
    this.#left.set(id, mergedEpoch.confVersion);
    this.#putTombstone(batch, { id, epoch: mergedEpoch });
    batch.delete("raft", appliedKey(id));
    this.#later(() => this.#groups.remove(id, () => undefined));
  }

  #putTombstone(batch: WriteBatch, region: Pick<Region, "epoch" | "id">): void {
    this.sources.forget(batch, region.id);
    deleteRegion(batch, region.id);
    putLeft(batch, region);
  }

  /** Deletes the logs that a crash just after a merge has left behind. */
  async #forgetMergedLogs(): Promise<void> {
    for (const [id, confVersion] of this.#left) {
      if (confVersion !== mergedEpoch.confVersion) continue;
      const rows = this.#parts.logs.iterate("raft", {
        ...logOf(id),
        reverse: false,
        snapshot: null,
      });
      try {
        if (await rows.next()) this.#later(() => this.#groups.remove(id, () => undefined));
      } finally {
        rows.close();
      }
    }
  }

  #openSplitRegions(parent: RegionId, regions: readonly Region[]): void {
    const leads = this.group(parent)?.node.status.role === "leader";
    for (const { id } of regions) {
      this.#later(async () => {
        const before = this.#replicas.get(id);
        // A message has already created an uninitialized peer. Its vote is on disk, so it can be
        // closed.
        if (before !== undefined) await this.#groups.close(before.group);
        const region = this.held.byId(id);
        if (region === null) return;
        const group = await this.#open(region);
        // The parent's leader campaigns at once: it has all the data, and clients already route to
        // it.
        if (!leads) return;
        group.node.campaign();
        this.#groups.wake(group);
      });
    }
  }

  #later(open: () => Promise<void>): void {
    this.#openings.run(open).catch((error: unknown) => {
      if (!(error instanceof IoError)) throw error;
      this.#env.log.error("cannot open a region", { error: errorMessage(error) });
    });
  }

  #open(region: Region, mayWait = false): Promise<Group> {
    const own = peerOnStore(region, this.storeId);
    if (own === null) throw new IoError("corrupt", `region ${region.id} has no peer on this store`);
    return this.#openAs(region.id, { peer: own.id, region }, mayWait);
  }

  async #openAs(
    id: RegionId,
    { peer, region }: { readonly peer: number; readonly region: Region | null },
    mayWait = false,
  ): Promise<Group> {
    const machine = new RegionReplica(
      {
        data: this.#parts.data,
        changed: (regions) => {
          this.held.put(regions);
          for (const each of regions) {
            this.#routes.forget(each.id);
            this.sources.track(each);
            if (peerOnStore(each, this.storeId) === null) this.leave(each);
          }
        },
        splitRegions: (parent, regions) => this.#openSplitRegions(parent, regions),
        handingOver: () => this.planned.before(id),
        frozen: (source) => this.onFrozen(source),
        absorb: (batch, source) => this.#absorb(batch, source, id),
        makeRoom: (batch, next) => this.#makeRoom(batch, next),
      },
      id,
      region,
    );
    const group = await this.#groups.open({ id, peer, machine, mayWait, isEmpty: region === null });
    this.#replicas.set(id, { machine, group });
    const early = this.#early.get(id);
    this.#early.delete(id);
    if (early !== undefined) this.#groups.receive(id, early.message);
    return group;
  }
}

function notHere(id: RegionId): IoError {
  return new IoError("not-leader", `region ${id} is not on this store`);
}
