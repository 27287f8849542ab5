// How one store creates and destroys its peer of a region, and starts new ones. Tests play the other stores.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { type MessageType, newMessage } from "@sampan/raft";
import { peerOnStore, type Region, type StoreId, splitRegion } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { FailingNode } from "../../multiraft/testing/failing-node.ts";
import { encodeRegion } from "../store-records.ts";
import { leaveRemoved } from "./leave-removed.ts";
import { regionOfSnapshot } from "./region-replica.ts";
import { putFirstRegion, Replicas } from "./replicas.ts";

/** The last digit of a peer's ID is its store. */
function regionWith(confVersion: number, peerIds: readonly number[]): Region {
  const peers = peerIds.map((id) => ({ id, storeId: id % 10, role: "voter" as const }));
  return {
    id: 1,
    startKey: Buffer.alloc(0),
    endKey: null,
    epoch: { confVersion, version: 1 },
    peers,
  };
}

const first = regionWith(1, [11, 12, 13]);

/** Opens store 1, with the data of `region` unless that is null. */
async function openStore(world: SimulatedWorld, region: Region | null) {
  const { data, life, logs } = new FailingNode(world, "store-1");
  const batch = createWriteBatch();
  if (region !== null) putFirstRegion(batch, region);
  await data.write(batch, { sync: true });
  const responded = new Set<StoreId>();
  const replicas = await Replicas.open(
    life.env,
    {
      data,
      logs,
      send: (to, { message }) => {
        if (message.type === "heartbeat-response") responded.add(to);
      },
    },
    { storeId: 1, tickMs: 50, logBytesMax: 1_000, entriesKept: 5 },
  );
  const { signal } = new AbortController();
  void replicas.run(signal);
  /** Delivers a message from a peer of `about`, and lets the store handle it. */
  const deliver = async (type: MessageType, from: number, about: Region) => {
    const message = newMessage(type, peerOnStore(about, 1)?.id ?? 0, { from, term: 100 + from });
    replicas.receive({ group: about.id, message, about: encodeRegion(about) });
    await world.env.clock.sleep(100);
  };
  return { deliver, logs, replicas, responded, signal };
}

function simulate(play: (world: SimulatedWorld) => Promise<void>): Promise<void> {
  const world = createSimulatedWorld(1);
  world.expectError(/this node's disk has failed/);
  return world.drive(play(world));
}

test("a removed peer is destroyed although another removed peer keeps asking for its vote", () =>
  simulate(async (world) => {
    const { deliver, replicas, signal } = await openStore(world, first);
    const placement = {
      region: async () => regionWith(5, [13, 14, 15]),
      regionBefore: async () => null,
    };
    void leaveRemoved(world.env, { placement, replicas }, signal);
    for (let sent = 0; sent < 100; sent += 1) await deliver("pre-vote", 12, first);
    assert.equal(replicas.held.byId(first.id), null);
  }));

test("a peer that waits for its first snapshot responds to a leader that has joined since", () =>
  simulate(async (world) => {
    const { deliver, responded } = await openStore(world, null);
    await deliver("heartbeat", 12, first);
    await deliver("heartbeat", 14, regionWith(3, [11, 13, 14]));
    assert.ok(responded.has(4));
  }));

test("a new peer is not opened over the log of a removed peer that the disk failed to delete", async () => {
  const opensNextPeer = async (world: SimulatedWorld, isFailing: boolean) => {
    const { deliver, logs, replicas } = await openStore(world, first);
    await deliver("heartbeat", 12, first);
    if (isFailing) logs.failNextWrite("io");
    replicas.leave(regionWith(2, [12, 13]));
    await world.env.clock.sleep(100);
    await deliver("heartbeat", 12, regionWith(3, [21, 12, 13]));
    return replicas.group(first.id) !== null;
  };
  await simulate(async (world) => assert.equal(await opensNextPeer(world, false), true));
  await simulate(async (world) => assert.equal(await opensNextPeer(world, true), false));
});

test("a leader does not send a snapshot from before a split, which the new region would block", () =>
  simulate(async (world) => {
    const { clock } = world.env;
    const whole = regionWith(1, [11]);
    const { replicas } = await openStore(world, whole);
    await clock.sleep(2_000);
    const { storage } = replicas.group(whole.id) ?? assert.fail();
    // The first request starts the creation of a snapshot.
    assert.equal(storage.snapshot(), null);
    await clock.sleep(100);
    const parts = splitRegion(whole, [Buffer.from("m")], [{ regionId: 2, peerIds: [21] }]);
    assert.ok(parts.ok);
    await replicas.split(whole, parts.value);
    let snapshot = storage.snapshot();
    for (; snapshot === null; snapshot = storage.snapshot()) await clock.sleep(10);
    assert.deepEqual(regionOfSnapshot(snapshot.data).epoch, replicas.held.byId(whole.id)?.epoch);
  }));
