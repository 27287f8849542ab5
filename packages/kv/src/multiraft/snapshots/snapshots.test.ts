// Peers that return after the log was compacted: the snapshot they get, and their pending requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Env, errorCode } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { type Peer, put, ThreePeers } from "../testing/three-peers.ts";

const short = { tickMs: 50, logBytesMax: 20_000, entriesKept: 5 };

async function withPeers(
  options: typeof short & { diskBytes?: number },
  body: (peers: ThreePeers, clock: Env["clock"]) => Promise<void>,
): Promise<void> {
  const world = createSimulatedWorld(3);
  const play = async () => {
    const peers = new ThreePeers(world, options);
    await peers.start();
    await body(peers, world.env.clock);
    peers.end();
  };
  await world.drive(play());
}

/** Makes the peer lag until the others have compacted what it lacks. Returns the current leader. */
async function leaveBehind(peers: ThreePeers, old: Peer, clock: Env["clock"]): Promise<Peer> {
  peers.mute = old.peer;
  peers.deaf = old.peer;
  await clock.sleep(3_000);
  const leader = peers.leader(old.peer) ?? assert.fail("there is no leader");
  for (let count = 0; count < 20; count++) {
    await put(leader, `kept/${count}`, "x".repeat(4_000));
    await clock.sleep(60);
  }
  return leader;
}

const codeOf = (write: Promise<void>) => write.then(() => null, errorCode);

test("a peer that returns to a busy group catches up", () =>
  withPeers({ tickMs: 100, logBytesMax: 256 * 1024, entriesKept: 1_000 }, async (peers, clock) => {
    peers.snapshotMs = 1_000;
    let isOver = false;
    const write = async () => {
      for (let count = 0; !isOver; count++) {
        const leader = peers.leader(0);
        if (leader !== null) put(leader, `${count % 100}`, "x".repeat(20_000)).catch(() => null);
        await clock.sleep(50);
      }
    };
    const writing = write();
    await peers.losePower(3, 30_000);
    peers.snapshots = 0;
    await clock.sleep(10_000);
    const { applied } = peers.at(3).group.node.status;
    const { commit } = (peers.leader(0) ?? assert.fail()).group.node.status;
    assert.ok(applied > commit - 10, `${commit - applied} entries are missing`);
    assert.equal(peers.snapshots, 1);
    isOver = true;
    await writing;
  }));

for (const [name, diskBytes, snapshots] of [
  ["catches up from the log on disk", 1_000_000, 0],
  ["gets a snapshot if the logs have no disk space", 30_000, 1],
] as const) {
  test(`a peer that was down ${name}, also from another leader`, () =>
    withPeers({ ...short, diskBytes }, async (peers, clock) => {
      const old = peers.leader(0) ?? assert.fail();
      const leader = await leaveBehind(peers, old, clock);
      const third = peers.at(6 - old.peer - leader.peer);
      assert.ok(third.group.storage.cachedBytes <= short.logBytesMax);
      await peers.losePower(third.peer, 100);
      await clock.sleep(3_000);
      peers.leader(old.peer)?.group.handOver(third.peer);
      await clock.sleep(1_000);
      assert.equal(peers.leader(old.peer)?.peer, third.peer);
      Object.assign(peers, { snapshots: 0, mute: 0, deaf: 0 });
      await clock.sleep(3_000);
      for (const at of [0, 19])
        assert.equal((await peers.read(old.peer, `kept/${at}`))?.length, 4_000);
      assert.equal(peers.snapshots, snapshots);
      for (const peer of [1, 2, 3])
        assert.ok(peers.at(peer).group.storage.bytes <= short.logBytesMax);
    }));
}

test("after a snapshot every pending write completes, and a waiting read sees it", () =>
  withPeers(short, async (peers, clock) => {
    const old = peers.leader(0) ?? assert.fail();
    await put(old, "k", "old");
    await clock.sleep(500);
    // Its entry is sent, but no response returns.
    peers.deaf = old.peer;
    const written = codeOf(put(old, "k", "new"));
    const seen = written.then(() => peers.read(old.peer, "k"));
    await clock.sleep(20);
    peers.mute = old.peer;
    const lost: Promise<string | null>[] = [];
    for (let count = 0; count < 40; count++) {
      lost.push(codeOf(put(old, `lost/${count}`, "x".repeat(256 * 1024))));
      await clock.sleep(5);
    }
    await leaveBehind(peers, old, clock);
    peers.mute = 0;
    peers.deaf = 0;
    assert.equal(await written, "undetermined");
    assert.equal(await seen, "new");
    const codes = new Set(await Promise.all(lost));
    assert.deepEqual([...codes].sort(), ["superseded", "undetermined"]);
  }));

test("a peer recovers from a crash between a snapshot's data and its log reset", () =>
  withPeers(short, async (peers, clock) => {
    const old = peers.leader(0) ?? assert.fail();
    peers.deaf = old.peer;
    peers.mute = old.peer;
    for (let count = 0; count < 40; count++) {
      put(old, `lost/${count}`, "x".repeat(256 * 1024)).catch(() => undefined);
      await clock.sleep(5);
    }
    const leader = await leaveBehind(peers, old, clock);
    peers.diesBetween = old.peer;
    peers.mute = 0;
    peers.deaf = 0;
    await clock.sleep(5_000);
    peers.diesBetween = 0;
    await peers.losePower(old.peer, 500);
    await clock.sleep(3_000);
    await put(leader, "late", "1");
    peers.messages = 0;
    await clock.sleep(2_000);
    assert.equal(await peers.read(old.peer, "late"), "1");
    assert.ok(peers.messages < 200, `${peers.messages} messages of a quiet group`);
  }));
