// Scripted merges on three stores, of which the third misses a chosen part.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { type Region, type StoreId, splitRegion } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { logOf } from "../../multiraft/group-records.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { FailingNode, keysOf } from "../../multiraft/testing/failing-node.ts";
import { leaveRemoved } from "../replicas/leave-removed.ts";
import { putFirstRegion, Replicas } from "../replicas/replicas.ts";
import { first, playStores } from "../replicas/testing/failing-stores.ts";
import { isMergeNotice, MergeDriver } from "./merge-driver.ts";

const sourceId = 20;
const settleMs = 12_000;

interface Running {
  readonly replicas: Replicas;
  readonly driver: MergeDriver;
}

class Stores {
  readonly nodes: readonly FailingNode[];
  readonly running: Running[] = [];
  readonly sent: { readonly from: StoreId; readonly to: StoreId; readonly envelope: Envelope }[] =
    [];
  /** While true, the third store neither sends nor receives. */
  isCut = false;
  /** While false, PD cannot prove that a region was merged. */
  hasPd = true;
  /** Cuts the third store off once it has said that it is ready. */
  cutsWhenReady = false;
  /** The peer whose messages are dropped. */
  dropsTo: number | null = null;
  readonly #world: SimulatedWorld;

  constructor(world: SimulatedWorld) {
    this.#world = world;
    this.nodes = [1, 2, 3].map((id) => new FailingNode(world, `store-${id}`));
  }

  at(id: StoreId): Running & { readonly node: FailingNode } {
    const running = this.running[id - 1];
    const node = this.nodes[id - 1];
    assert.ok(running !== undefined && node !== undefined);
    return { ...running, node };
  }

  async open(id: StoreId, { data, life, logs }: FailingNode): Promise<void> {
    const send = (to: StoreId, envelope: Envelope) => this.#send(id, to, envelope);
    const options = { storeId: id, tickMs: 50, logBytesMax: 1_000, entriesKept: 2 };
    const replicas = await Replicas.open(life.env, { data, logs, send }, options);
    const driver = new MergeDriver(life.env, replicas, send);
    this.running[id - 1] = { replicas, driver };
    const { signal } = new AbortController();
    const known = () => this.at(1).replicas.held;
    const placement = {
      region: async (region: number) => known().byId(region),
      regionBefore: async (key: Uint8Array) => (this.hasPd ? known().previous(key) : null),
    };
    void replicas.run(signal);
    void driver.run(signal);
    void leaveRemoved(life.env, { placement, replicas }, signal);
  }

  async restart(id: StoreId): Promise<void> {
    const { node } = this.at(id);
    await node.losePower(10);
    await this.open(id, node);
  }

  pass(ms: number): Promise<void> {
    return this.#world.env.clock.sleep(ms);
  }

  /** Makes the first store the leader of the key's region, and returns the region. */
  async lead(key: string): Promise<Region> {
    for (;;) {
      const { replicas } = this.at(1);
      const region = replicas.held.byKey(Buffer.from(key));
      const own = replicas.group(region?.id ?? 0)?.node.status;
      if (region !== null && own?.role === "leader") return region;
      for (const other of this.running) other.replicas.handOver(region?.id ?? 0, own?.id ?? 0);
      await this.pass(200);
    }
  }

  async write(key: string): Promise<void> {
    const batch = createWriteBatch();
    batch.put("default", Buffer.from(`z${key}`), Buffer.alloc(300));
    await this.at(1).replicas.write(await this.lead(key), batch);
  }

  async split(key: string, id: number): Promise<void> {
    const region = await this.lead(key);
    const ids = { regionId: id, peerIds: [id + 1, id + 2, id + 3] };
    const parts = splitRegion(region, [Buffer.from(key)], [ids]);
    assert.ok(parts.ok);
    await this.at(1).replicas.split(region, parts.value);
  }

  async beginMerge(): Promise<void> {
    await this.at(1).driver.begin(await this.lead("a"), await this.lead("z"));
  }

  /** Writes until the third store needs a snapshot of the last region. */
  async compactLog(): Promise<void> {
    await this.pass(4_000);
    for (let count = 0; count < 10; count += 1) await this.write("z");
    await this.pass(1_000);
  }

  regionIds(): readonly (readonly number[])[] {
    return this.running.map(({ replicas }) => replicas.held.all.map(({ id }) => id));
  }

  async assertKeys(keys: readonly string[]): Promise<void> {
    for (const node of this.nodes) assert.deepEqual(await keysOf(node), keys);
  }

  deliver(to: StoreId, envelope: Envelope): void {
    const running = this.running[to - 1];
    if (isMergeNotice(envelope)) running?.driver.receive(envelope);
    else running?.replicas.receive(envelope);
  }

  #send(from: StoreId, to: StoreId, envelope: Envelope): void {
    if (this.isCut && (from === 3 || to === 3)) return;
    if (envelope.message.to === this.dropsTo) return;
    this.sent.push({ from, to, envelope });
    this.#world.env.clock.timer(1, () => this.deliver(to, envelope));
    if (from !== 3 || !this.cutsWhenReady || !isMergeNotice(envelope)) return;
    this.cutsWhenReady = false;
    this.isCut = true;
  }
}

/** Runs the body on two regions, which have the keys `a` and `z` and meet at `m`. */
function scenario(name: string, body: (stores: Stores) => Promise<void>): void {
  test(name, async () => {
    const world = createSimulatedWorld(1);
    const stores = new Stores(world);
    const run = async () => {
      for (const [at, node] of stores.nodes.entries()) {
        const batch = createWriteBatch();
        putFirstRegion(batch, first);
        await node.data.write(batch, { sync: true });
        await stores.open(at + 1, node);
      }
      await stores.split("m", sourceId);
      for (const key of ["a", "z"]) await stores.write(key);
      await stores.pass(1_000);
      await body(stores);
      for (const node of stores.nodes) node.life.kill();
    };
    await world.drive(run());
  });
}

scenario(
  "a merge survives a blackout, and old messages do not recreate the source",
  async (stores) => {
    await stores.beginMerge();
    await Promise.all([1, 2, 3].map((id) => stores.restart(id)));
    await stores.pass(settleMs);
    for (const { envelope, to } of stores.sent.splice(0)) stores.deliver(to, envelope);
    await stores.write("b");
    await stores.pass(1_000);
    assert.deepEqual(stores.regionIds(), [[first.id], [first.id], [first.id]]);
    await stores.assertKeys(["a", "b", "z"]);
    for (const id of [1, 2, 3]) {
      const { node, replicas } = stores.at(id);
      assert.equal(replicas.group(sourceId), null);
      const log = node.logs.iterate("raft", { ...logOf(sourceId), reverse: false, snapshot: null });
      assert.equal(await log.next(), false);
      log.close();
    }
  },
);

scenario("no region is frozen for a merge while a follower's disk hangs", async (stores) => {
  stores.at(3).node.logs.stall(Infinity);
  await stores.pass(3_000);
  await stores.beginMerge();
  assert.deepEqual(stores.at(1).replicas.sources.frozen, []);
});

scenario("a source refuses writes until a missing store has aborted its merge", async (stores) => {
  stores.isCut = true;
  await stores.beginMerge();
  await assert.rejects(stores.write("b"), { code: "stale-region" });
  await stores.pass(3_000);
  await stores.write("c");
  stores.isCut = false;
  await stores.pass(settleMs);
  assert.deepEqual(stores.at(3).replicas.held.all, stores.at(1).replicas.held.all);
  assert.equal(stores.at(3).replicas.held.size, 2);
  await stores.assertKeys(["a", "c", "z"]);
});

scenario(
  "a store is not ready until its first snapshot of the target is on disk",
  async (stores) => {
    const { driver, replicas } = stores.at(1);
    await replicas.changePeers(await stores.lead("z"), { type: "remove", peer: 13 });
    await stores.compactLog();
    await replicas.changePeers(await stores.lead("z"), {
      type: "add",
      peer: { id: 40, storeId: 3 },
    });
    // The third store applies the freeze, and then its disk stalls.
    stores.dropsTo = 40;
    await driver.begin(await stores.lead("a"), await stores.lead("z"));
    const third = stores.at(3);
    while (third.replicas.sources.frozen.length === 0) await stores.pass(1);
    await stores.pass(20);
    third.node.data.write = () => new Promise(() => undefined);
    stores.dropsTo = null;
    await stores.pass(3_000);
    assert.equal(third.replicas.group(first.id)?.isRestoring, true);
    assert.deepEqual(stores.regionIds()[0], [sourceId, first.id]);
    await stores.write("b");
  },
);

scenario("a snapshot of the merged target replaces the source", async (stores) => {
  stores.cutsWhenReady = true;
  await stores.beginMerge();
  await stores.compactLog();
  await stores.write("b");
  assert.deepEqual(stores.regionIds(), [[first.id], [first.id], [sourceId, first.id]]);
  stores.isCut = false;
  await stores.pass(settleMs);
  assert.equal(stores.at(3).replicas.ingested, 1);
  assert.deepEqual(stores.regionIds(), [[first.id], [first.id], [first.id]]);
  await stores.assertKeys(["a", "b", "z"]);
});

scenario("a store that skipped the commit does not call the merge aborted", async (stores) => {
  stores.cutsWhenReady = true;
  await stores.beginMerge();
  await stores.pass(500);
  // The target has its old range again, so its snapshot looks like one after an abort.
  await stores.split("m", 30);
  await stores.compactLog();
  stores.isCut = false;
  stores.hasPd = false;
  const { replicas } = stores.at(3);
  while (replicas.ingested !== 1) await stores.pass(1);
  const source = replicas.held.byId(sourceId);
  assert.ok(source !== null && !replicas.sources.isPinned(source));
  assert.equal(replicas.isMergeAborted(source), false);
  await stores.restart(3);
  assert.equal(stores.at(3).replicas.isMergeAborted(source), false);
  await stores.write("b");
  await stores.pass(settleMs);
  assert.deepEqual(stores.regionIds()[2], [30, first.id]);
  await stores.assertKeys(["a", "b", "z"]);
});

scenario("a store that lost the target while it was away deletes the source", async (stores) => {
  stores.cutsWhenReady = true;
  await stores.beginMerge();
  await stores.pass(500);
  await stores.at(1).replicas.changePeers(await stores.lead("a"), { type: "remove", peer: 13 });
  await stores.pass(settleMs);
  assert.deepEqual(stores.regionIds(), [[first.id], [first.id], []]);
  assert.deepEqual(await keysOf(stores.at(3).node), []);
});

test("splits, moves and merges lose nothing while stores fail", async () => {
  const stores = await playStores(1, { count: 4, isMoved: true, isMerged: true });
  assert.ok(stores.merged.size > 0);
});
