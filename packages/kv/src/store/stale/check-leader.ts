// Confirms resolved timestamps with a quorum and sends them to the replicas (TiKV's CheckLeader).
// Each message covers all the regions that two stores share and bypasses Raft, so hibernated groups
// stay asleep and nothing is written.
//
//   leader ── check: regions and terms ──► voters
//          ◄─ ack: those still in that term ──
//          ── advance: (version, index, timestamp) ──► voters and learners
//
// If a quorum is still in the leader's term after the round's timestamp was allocated, any later
// leader syncs max_ts with PD afterwards and so commits above that timestamp.

import { newMessage } from "@sampan/raft";
import type { Region, RegionId, ResolvedTs, StoreId, Timestamp } from "../../core/index.ts";
import type { Group } from "../../multiraft/group.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { type SafeTsMessage, SafeTsMessageType } from "../../proto/replicationpb.ts";
import type { Replicas, ReplicasDeps } from "../replicas/replicas.ts";
import type { LedRegion, SafeTsPeers } from "./safe-ts-peers.ts";

interface Unconfirmed {
  readonly led: LedRegion;
  readonly timestamp: Timestamp;
  /** The stores that have confirmed the term, starting with this one. */
  readonly stores: StoreId[];
}

/** The rounds that await confirmation. Older ones are dropped. */
const roundsMax = 4;
const nothing = Buffer.alloc(0);

export class CheckLeader implements SafeTsPeers {
  onResolved: (resolved: ResolvedTs) => void = () => undefined;
  readonly #replicas: Replicas;
  readonly #send: ReplicasDeps["send"];
  /** By the round's timestamp, oldest first. */
  readonly #rounds = new Map<Timestamp, Map<RegionId, Unconfirmed>>();
  /** For each store, the number of checks since its last response. */
  readonly #unanswered = new Map<StoreId, number>();
  /** For each group, an index at or after its first entry of this term and this epoch version. */
  readonly #starts = new WeakMap<Group, { term: number; version: number; index: number }>();

  constructor(replicas: Replicas, send: ReplicasDeps["send"]) {
    this.#replicas = replicas;
    this.#send = send;
  }

  readable(id: RegionId): Group | null {
    const group = this.#replicas.group(id);
    return group === null || group.isRestoring || this.#replicas.hasFailed ? null : group;
  }

  led(): readonly LedRegion[] {
    const led: LedRegion[] = [];
    for (const region of this.#replicas.held.all) {
      // The target of a frozen region may already accept writes to its keys.
      if (region.mergingInto !== undefined) continue;
      const group = this.readable(region.id);
      if (group === null) continue;
      const { commit, role, term } = group.node.status;
      if (role !== "leader" || group.applied.term !== term) continue;
      const { version } = region.epoch;
      let start = this.#starts.get(group);
      if (start?.term !== term || start.version !== version) {
        start = { term, version, index: group.applied.index };
        this.#starts.set(group, start);
      }
      // The engine must show the locks of earlier leaders, and of all the keys that the region has.
      if (group.visibleIndex < start.index) continue;
      // The commit index includes a split that another store may have applied and acted on already.
      led.push({ region, term, index: commit });
    }
    return led;
  }

  publish(round: Timestamp, led: readonly LedRegion[], timestampOf: (id: RegionId) => Timestamp) {
    const { storeId: own } = this.#replicas;
    const waiting = new Map<RegionId, Unconfirmed>();
    const confirmed: Unconfirmed[] = [];
    const checks = new Map<StoreId, LedRegion[]>();
    for (const each of led) {
      const { id, peers } = each.region;
      const entry = { led: each, timestamp: timestampOf(id), stores: [own] };
      if (isQuorum(each.region, entry.stores)) confirmed.push(entry);
      else waiting.set(id, entry);
      for (const { role, storeId } of peers) {
        if (storeId === own) continue;
        // A learner's store only has to show that it responds.
        const check = listOf(checks, storeId);
        if (role !== "learner") check.push(each);
      }
    }
    const [oldest = 0n] = this.#rounds.keys();
    if (this.#rounds.size >= roundsMax) this.#rounds.delete(oldest);
    this.#rounds.set(round, waiting);
    for (const [store, all] of checks) {
      // An unresponsive store gets empty checks, so that long messages do not pile up for it.
      const asked = this.#isSilent(store) ? [] : all;
      this.#unanswered.set(store, (this.#unanswered.get(store) ?? 0) + 1);
      const regions = asked.map(({ region }) => BigInt(region.id));
      const terms = asked.map(({ term }) => BigInt(term));
      this.#post(store, { type: SafeTsMessageType.check, round, regions, terms });
    }
    this.#advance(round, confirmed);
  }

  receive(from: StoreId, message: SafeTsMessage): void {
    if (this.#replicas.hasFailed) return;
    if (message.type === SafeTsMessageType.check) this.#answer(from, message);
    if (message.type === SafeTsMessageType.ack) this.#count(from, message);
    if (message.type !== SafeTsMessageType.advance) return;
    const { indexes, lags, regions, round, versions } = message;
    for (const [at, id] of regions.entries()) {
      this.onResolved({
        regionId: Number(id),
        version: Number(versions[at] ?? 0n),
        index: Number(indexes[at] ?? 0n),
        timestamp: round - (lags[at] ?? round),
      });
    }
  }

  #answer(from: StoreId, { regions: asked, round, terms }: SafeTsMessage): void {
    const regions = asked.filter((id, at) => {
      return this.#replicas.group(Number(id))?.node.status.term === Number(terms[at]);
    });
    this.#post(from, { type: SafeTsMessageType.ack, round, regions });
  }

  #count(from: StoreId, { regions, round }: SafeTsMessage): void {
    this.#unanswered.delete(from);
    const waiting = this.#rounds.get(round);
    if (waiting === undefined || waiting.size === 0) return;
    const confirmed: Unconfirmed[] = [];
    for (const id of regions) {
      const entry = waiting.get(Number(id));
      if (entry === undefined) continue;
      entry.stores.push(from);
      if (!isQuorum(entry.led.region, entry.stores)) continue;
      waiting.delete(Number(id));
      confirmed.push(entry);
    }
    this.#advance(round, confirmed);
  }

  #advance(round: Timestamp, confirmed: readonly Unconfirmed[]): void {
    const byStore = new Map<StoreId, ResolvedTs[]>();
    for (const { led, timestamp } of confirmed) {
      const { epoch, id: regionId, peers } = led.region;
      const resolved = { regionId, version: epoch.version, index: led.index, timestamp };
      for (const { storeId } of peers) {
        if (storeId === this.#replicas.storeId) this.onResolved(resolved);
        else if (!this.#isSilent(storeId)) listOf(byStore, storeId).push(resolved);
      }
    }
    for (const [store, all] of byStore) {
      this.#post(store, {
        type: SafeTsMessageType.advance,
        round,
        regions: all.map(({ regionId }) => BigInt(regionId)),
        versions: all.map(({ version }) => BigInt(version)),
        indexes: all.map(({ index }) => BigInt(index)),
        lags: all.map(({ timestamp }) => round - timestamp),
      });
    }
  }

  #isSilent(store: StoreId): boolean {
    return (this.#unanswered.get(store) ?? 0) > roundsMax;
  }

  #post(store: StoreId, fields: Partial<SafeTsMessage>): void {
    const empty = { regions: [], terms: [], versions: [], indexes: [], lags: [] };
    const safeTs = { type: 0, round: 0n, ...empty, ...fields };
    const message = newMessage("heartbeat", 0, { from: this.#replicas.storeId });
    const envelope: Envelope = { group: 0, message, about: nothing, safeTs };
    this.#send(store, envelope);
  }
}

/** During joint consensus, both the old and the new voters need a majority. */
function isQuorum({ peers }: Region, stores: readonly StoreId[]): boolean {
  let incoming = 0;
  let outgoing = 0;
  for (const { role, storeId } of peers) {
    const vote = stores.includes(storeId) ? 1 : -1;
    if (role === "voter" || role === "incoming-voter") incoming += vote;
    if (role === "voter" || role === "demoting-voter") outgoing += vote;
  }
  return incoming > 0 && outgoing > 0;
}

function listOf<Item>(lists: Map<StoreId, Item[]>, store: StoreId): Item[] {
  const list = lists.get(store) ?? [];
  lists.set(store, list);
  return list;
}
