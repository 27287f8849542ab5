// The cache of a log with many small entries, whose overhead is far larger than their data.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { type LogLimits, logLimitsDefault } from "./long-logs.ts";
import { type Peer, put, ThreePeers } from "./testing/three-peers.ts";

async function withPeers(
  limits: Partial<LogLimits>,
  body: (peers: ThreePeers, leader: Peer, clock: Env["clock"]) => Promise<void>,
): Promise<void> {
  const world = createSimulatedWorld(3);
  const play = async () => {
    const peers = new ThreePeers(world, { tickMs: 100, ...logLimitsDefault, ...limits });
    await peers.start();
    await body(peers, peers.leader(0) ?? assert.fail(), world.env.clock);
    peers.end();
  };
  await world.drive(play());
}

/** Each write is an entry of its own. */
async function writeSmall(leader: Peer, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await put(leader, `${at}`, "x");
}

const cachedCounts = (peers: ThreePeers) =>
  [1, 2, 3].map((peer) => peers.at(peer).group.storage.cachedCount);

test("entries that all peers have leave the cache, and stay on disk", () =>
  withPeers({}, async (peers, leader, clock) => {
    await writeSmall(leader, 2_500);
    await clock.sleep(1_000);
    assert.deepEqual(cachedCounts(peers), [0, 0, 0]);
    assert.ok(leader.group.storage.firstIndex <= 10, "the log on disk is whole");
  }));

test("the memory budget counts the overhead of small entries", () =>
  withPeers({ memoryBytes: 64 * 1024, diskBytes: 1024 ** 3 }, async (peers, leader, clock) => {
    peers.lagging = (leader.peer % 3) + 1;
    await writeSmall(leader, 500);
    await clock.sleep(300);
    for (const count of cachedCounts(peers)) assert.ok(count <= 128, `${count}`);
  }));

test("a peer that was down gets the small entries that have left the cache", () =>
  withPeers({ diskBytes: 1024 ** 3 }, async (peers, leader, clock) => {
    const away = (leader.peer % 3) + 1;
    Object.assign(peers, { mute: away, deaf: away });
    await writeSmall(leader, 2_500);
    await clock.sleep(60_000);
    assert.ok(leader.group.storage.cachedCount <= 2_048);
    Object.assign(peers, { mute: 0, deaf: 0 });
    await clock.sleep(5_000);
    for (const key of ["0", "2499"]) assert.equal(await peers.read(away, key), "x");
    assert.equal(peers.snapshots, 0);
  }));

test("the leader caches the entries that an active peer needs, until it has them", () =>
  withPeers({}, async (peers, leader, clock) => {
    peers.lagging = (leader.peer % 3) + 1;
    await writeSmall(leader, 2_100);
    await clock.sleep(300);
    assert.ok(leader.group.storage.cachedCount >= 2_100);
    peers.lagging = 0;
    await clock.sleep(3_000);
    assert.ok(leader.group.storage.cachedCount <= 2_048);
  }));
