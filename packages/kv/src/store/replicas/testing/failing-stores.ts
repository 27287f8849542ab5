// A simulated cluster of stores in one process. Regions are split and moved while the network drops
// and delays messages and stores lose power. Every acknowledged write must survive, and in the end
// all peers of a region must have the same keys.

import assert from "node:assert/strict";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import {
  isJoint,
  isMergedAway,
  type PeerChange,
  peerOnStore,
  type Region,
  regionRange,
  type StoreId,
  splitRegion,
} from "../../../core/index.ts";
import { createWriteBatch } from "../../../engine/write-batch.ts";
import type { Envelope } from "../../../multiraft/message-form.ts";
import {
  FailingNetwork,
  FailingNode,
  isDone,
  keysOf,
} from "../../../multiraft/testing/failing-node.ts";
import { isMergeNotice, MergeDriver } from "../../merge/merge-driver.ts";
import { leaveRemoved } from "../leave-removed.ts";
import { putFirstRegion, Replicas } from "../replicas.ts";

const runMs = 20_000;
const calmMs = 25_000;

/**
 * The first region's stores. All but the last have its data from the start; that one needs a
 * snapshot.
 */
const firstStores = [1, 2, 3];
export const first: Region = {
  id: 1,
  startKey: Buffer.alloc(0),
  endKey: null,
  epoch: { confVersion: 1, version: 1 },
  peers: firstStores.map((storeId) => ({ id: 10 + storeId, storeId, role: "voter" })),
};

interface Store {
  readonly id: StoreId;
  readonly node: FailingNode;
  /** Null while the store is down. */
  replicas: Replicas | null;
  merges?: MergeDriver;
}

export class FailingStores {
  readonly world;
  readonly network;
  readonly all: readonly Store[];
  readonly written = new Set<string>();
  /** The regions that were merged away. */
  readonly merged = new Set<number>();
  splits = 0;
  /** The splits that happened in a joint state. */
  jointSplits = 0;
  /** The number of membership changes. */
  moves = 0;
  #lastId = 100;

  constructor(seed: number, count = firstStores.length) {
    const world = createSimulatedWorld(seed);
    this.world = world;
    this.network = new FailingNetwork(world.env);
    this.all = Array.from({ length: count }, (_, at) => {
      return { id: at + 1, node: new FailingNode(world, `store-${at + 1}`), replicas: null };
    });
  }

  get env(): Env {
    return this.world.env;
  }

  async start(): Promise<void> {
    for (const store of this.all) {
      // One of the first stores starts empty, and gets all its data from the others.
      if (store.id < firstStores.length) {
        const batch = createWriteBatch();
        putFirstRegion(batch, first);
        await store.node.data.write(batch, { sync: true });
      }
      await this.#open(store);
    }
  }

  async restart(store: Store): Promise<void> {
    const { random } = this.env;
    store.replicas = null;
    // Some outages are so long that the store needs a snapshot.
    await store.node.losePower(random.int(random.int(3) === 0 ? 12_000 : 1_000));
    await this.#open(store);
  }

  newId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  any(): Store {
    const store = this.all[this.env.random.int(this.all.length)];
    assert.ok(store !== undefined);
    return store;
  }

  /** Returns the newest version of the region on any store. */
  region(id: number): Region | null {
    const known = this.all.flatMap(({ replicas }) => replicas?.held.byId(id) ?? []);
    return known.toSorted((a, b) => b.epoch.confVersion - a.epoch.confVersion)[0] ?? null;
  }

  /** Returns the newest region on any store that has the keys just before this one. */
  regionBefore(key: Uint8Array): Region | null {
    const older = { ...first, id: 0, endKey: key, epoch: { confVersion: 0, version: 0 } };
    const all = this.all.flatMap(({ replicas }) => replicas?.held.all ?? []);
    const known = all.filter((region) => isMergedAway(older, region));
    return known.toSorted((a, b) => b.epoch.version - a.epoch.version)[0] ?? null;
  }

  end(): void {
    for (const { node } of this.all) node.life.kill();
  }

  async #open(store: Store): Promise<void> {
    const { data, life, logs } = store.node;
    const send = (to: StoreId, envelope: Envelope) => {
      this.network.carry(() => {
        const { merges, replicas } = this.all[to - 1] ?? {};
        if (replicas != null) (isMergeNotice(envelope) ? merges : replicas)?.receive(envelope);
      });
    };
    const options = { storeId: store.id, tickMs: 50, logBytesMax: 1_000, entriesKept: 5 };
    const replicas = await Replicas.open(life.env, { logs, data, send }, options);
    store.replicas = replicas;
    const { signal } = new AbortController();
    void replicas.run(signal);
    store.merges = new MergeDriver(life.env, replicas, send);
    void store.merges.run(signal);
    replicas.onMerged = (source) => this.merged.add(source);
    const placement = {
      region: async (id: number) => (this.merged.has(id) ? null : this.region(id)),
      regionBefore: async (key: Uint8Array) => this.regionBefore(key),
    };
    void leaveRemoved(life.env, { placement, replicas }, signal);
  }
}

async function write(stores: FailingStores, replicas: Replicas, key: string): Promise<void> {
  const region = replicas.held.byKey(Buffer.from(key));
  if (region === null) return;
  const batch = createWriteBatch();
  batch.put("default", Buffer.from(`z${key}`), Buffer.from("here"));
  if (await isDone(stores.env, replicas.write(region, batch))) stores.written.add(key);
}

async function look(stores: FailingStores, { node, replicas }: Store): Promise<void> {
  if (replicas === null) return;
  const before = [...stores.written];
  for (const region of replicas.held.all) {
    if (!(await isDone(stores.env, replicas.read(region)))) continue;
    const keys = new Set(await keysOf(node));
    // The region split or left the store meanwhile, so the read index does not cover its parts.
    if (replicas.held.byId(region.id)?.epoch.version !== region.epoch.version) continue;
    for (const key of before) {
      if (isIn(region, key)) assert.ok(keys.has(key), `${key} is gone from a store`);
    }
  }
}

function isIn(region: Region, key: string): boolean {
  const { lower, upper } = regionRange(region);
  const name = Buffer.from(`z${key}`);
  return Buffer.compare(lower, name) <= 0 && Buffer.compare(name, upper) < 0;
}

/** Writes its own keys, and checks that the acknowledged writes of all clients are visible. */
async function client(stores: FailingStores, name: string): Promise<void> {
  const { clock, random } = stores.env;
  for (let count = 0; clock.monotonic() < runMs; count++) {
    await clock.sleep(random.int(100));
    const store = stores.any();
    if (store.replicas === null) continue;
    if (random.int(8) === 0) await look(stores, store);
    else await write(stores, store.replicas, `${random.int(1_000)}/${name}/${count}`);
  }
}

async function splitter(stores: FailingStores): Promise<void> {
  const { clock, random } = stores.env;
  while (clock.monotonic() < runMs) {
    await clock.sleep(random.int(1_500));
    const { replicas } = stores.any();
    const key = Buffer.from(`${random.int(1_000)}`);
    const region = replicas?.held.byKey(key) ?? null;
    if (replicas === null || region === null) continue;
    const ids = { regionId: stores.newId(), peerIds: region.peers.map(() => stores.newId()) };
    const parts = splitRegion(region, [key], [ids]);
    if (!parts.ok) continue;
    if (!(await isDone(stores.env, replicas.split(region, parts.value)))) continue;
    stores.splits += 1;
    if (isJoint(region.peers)) stores.jointSplits += 1;
  }
}

/** Asks for random merges. Most requests go to a follower or name regions that cannot merge. */
async function merger(stores: FailingStores): Promise<void> {
  const { clock, random } = stores.env;
  while (clock.monotonic() < runMs) {
    await clock.sleep(random.int(200));
    const { merges, replicas } = stores.any();
    const all = replicas?.held.all ?? [];
    const [source, target] = all.slice(random.int(Math.max(1, all.length)));
    if (merges === undefined || source === undefined || target === undefined) continue;
    await isDone(stores.env, merges.begin(source, target));
  }
}

/** Moves peers between random stores, with three or four peers per region. */
async function mover(stores: FailingStores): Promise<void> {
  const { clock, random } = stores.env;
  while (clock.monotonic() < runMs) {
    await clock.sleep(random.int(200));
    const { replicas } = stores.any();
    const all = replicas?.held.all ?? [];
    const region = all[random.int(Math.max(1, all.length))];
    if (replicas === null || region === undefined) continue;
    const change = anyChange(stores, region);
    if (change === null) continue;
    if (await isDone(stores.env, replicas.changePeers(region, change))) stores.moves += 1;
  }
}

function anyChange(stores: FailingStores, region: Region): PeerChange | null {
  const { random } = stores.env;
  // Stay in the joint state for a while, so that it overlaps with splits, snapshots and crashes.
  if (isJoint(region.peers)) return random.int(2) === 0 ? { type: "leave-joint" } : null;
  const learner = region.peers.find(({ role }) => role === "learner");
  if (learner !== undefined) {
    const old = region.peers[random.int(region.peers.length + 1)];
    if (old === undefined) return { type: "promote", peer: learner.id };
    if (old === learner) return { type: "remove", peer: learner.id };
    return { type: "enter-joint", promote: learner.id, demote: old.id };
  }
  if (region.peers.length > firstStores.length) {
    const peer = region.peers[stores.env.random.int(region.peers.length)];
    return peer === undefined ? null : { type: "remove", peer: peer.id };
  }
  const { id: storeId } = stores.any();
  if (peerOnStore(region, storeId) !== null) return null;
  return { type: "add", peer: { id: stores.newId(), storeId } };
}

/** Asserts that all peers of a region have the same keys, and that no written key is missing. */
async function assertSettled(stores: FailingStores): Promise<void> {
  const missing = new Set(stores.written);
  const keysAt = new Map<string, readonly string[]>();
  for (const { id: storeId, node, replicas } of stores.all) {
    const keys = await keysOf(node);
    let count = 0;
    for (const held of replicas?.held.all ?? []) {
      const region = stores.region(held.id) ?? held;
      assert.deepEqual(held, region, `store ${storeId} has an old region`);
      assert.equal(held.mergingInto, undefined, `region ${held.id} stays frozen`);
      assert.ok(!stores.merged.has(held.id), `store ${storeId} has a merged region`);
      assert.ok(peerOnStore(region, storeId), `store ${storeId} has left region ${region.id}`);
      assertSameRoles(replicas, region);
      const own = keys.filter((key) => isIn(region, key));
      const others = keysAt.get(`${region.id}`) ?? own;
      assert.deepEqual(own, others, `peers of region ${region.id} have different keys`);
      keysAt.set(`${region.id}`, own);
      for (const key of own) missing.delete(key);
      count += own.length;
    }
    assert.equal(keys.length, count, `store ${storeId} has keys of regions that it has left`);
  }
  assert.deepEqual([...missing], [], "written keys are gone");
}

/** Asserts that Raft's configuration matches the peer roles in the region. */
function assertSameRoles(replicas: Replicas | null, { id, peers }: Region): void {
  const status = replicas?.group(id)?.node.status;
  assert.ok(status !== undefined);
  const { incoming, learners, learnersNext, outgoing } = status.configuration;
  const roles = new Map<number, string>();
  for (const peer of learners) roles.set(peer, "learner");
  for (const peer of learnersNext) roles.set(peer, "demoting-voter");
  for (const peer of incoming) {
    roles.set(peer, outgoing.size === 0 || outgoing.has(peer) ? "voter" : "incoming-voter");
  }
  assert.deepEqual(roles, new Map(peers.map((peer) => [peer.id, peer.role])));
}

interface PlayOptions {
  readonly count: number;
  readonly isMoved: boolean;
  readonly isMerged?: boolean;
}

/** Runs a seeded cluster with faults, lets it recover, and checks that nothing was lost. */
export async function playStores(
  seed: number,
  { count, isMerged = false, isMoved }: PlayOptions,
): Promise<FailingStores> {
  const stores = new FailingStores(seed, count);
  const { clock, random } = stores.env;
  await stores.world.drive(
    (async () => {
      await stores.start();
      const work = [splitter(stores), ...["a", "b", "c"].map((name) => client(stores, name))];
      if (isMoved) work.push(mover(stores), mover(stores));
      if (isMerged) work.push(merger(stores), splitter(stores));
      while (clock.monotonic() < runMs) {
        await clock.sleep(random.int(4_000));
        const store = stores.any();
        if (store.replicas !== null) await stores.restart(store);
      }
      await Promise.all(work);
      stores.network.isCalm = true;
      await clock.sleep(calmMs);
      await assertSettled(stores);
      stores.end();
    })(),
  );
  return stores;
}
