// A group whose nodes are short of CPU time, so that its ticks and messages are late.

import { equal, fail, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { type Peer, put, ThreePeers } from "./testing/three-peers.ts";

function groupTest(
  name: string,
  body: (peers: ThreePeers, leader: Peer, clock: Clock) => Promise<void>,
) {
  test(`starved group: ${name}`, () => {
    const world = createSimulatedWorld(1);
    const peers = new ThreePeers(world, { tickMs: 100, logBytesMax: 100_000, entriesKept: 100 });
    const run = async () => {
      await peers.start();
      await world.env.clock.sleep(5_000);
      await body(peers, peers.leader(0) ?? fail(), world.env.clock);
      peers.end();
    };
    return world.drive(run());
  });
}

groupTest(
  "the number of messages does not grow with the pending reads",
  async (peers, leader, clock) => {
    peers.messageMs = 300;
    peers.messages = 0;
    const waits: Promise<number>[] = [];
    for (; waits.length < 1_000; await clock.sleep(0.5)) {
      const startMs = clock.monotonic();
      waits.push(leader.groups.read(leader.group).then(() => clock.monotonic() - startMs));
    }
    ok(Math.min(...(await Promise.all(waits))) > 599, "a read used a round that began before it");
    ok(peers.messages < 400, `${peers.messages} messages`);
  },
);

groupTest("a leader whose ticks are late keeps its followers", async (peers, leader, clock) => {
  const { term } = leader.group.node.status;
  for (let turn = 0; turn < 40; turn++) {
    peers.pause(leader.peer, 800);
    await clock.sleep(810);
  }
  equal(leader.group.node.status.term, term);
});

groupTest(
  "elections back off until slow votes arrive, and then recover",
  async (peers, old, clock) => {
    peers.messageMs = 1_300;
    peers.mute = old.peer;
    await clock.sleep(60_000);
    const leader = peers.leader(old.peer) ?? fail("no leader was elected");
    await put(leader, "key", "value");
    peers.messageMs = 1;
    peers.mute = 0;
    await clock.sleep(10_000);
    peers.mute = leader.peer;
    await clock.sleep(2_100);
    ok(peers.leader(leader.peer) !== null);
  },
);

groupTest(
  "a long loss of the quorum does not delay the next election",
  async (peers, old, clock) => {
    peers.mute = old.peer;
    peers.deaf = (old.peer % 3) + 1;
    await clock.sleep(60_000);
    equal(peers.leader(0), null);
    peers.deaf = 0;
    await clock.sleep(2_100);
    ok(peers.leader(0) !== null);
  },
);

groupTest(
  "a leader that keeps writing keeps its lease, until it is cut off",
  async (peers, leader, clock) => {
    peers.messageMs = 50;
    await leader.groups.read(leader.group);
    for (let count = 0; count < 30; count++) {
      await put(leader, "key", "value");
      ok(leader.group.leaderTerm !== null);
    }
    peers.mute = leader.peer;
    put(leader, "key", "lost").catch(() => undefined);
    await clock.sleep(801);
    equal(leader.group.leaderTerm, null);
  },
);

groupTest(
  "followers wait longer for a starved leader, but still replace it",
  async (peers, leader, clock) => {
    peers.sharesHealth = true;
    const { term } = leader.group.node.status;
    for (const [turn, ms] of [600, 600, 600, 600, 2_500, 2_500].entries()) {
      peers.pause(leader.peer, ms);
      await clock.sleep(ms + 10);
      equal(leader.groups.health.isStarved ?? false, turn >= 2);
    }
    equal(leader.group.node.status.term, term);
    peers.mute = leader.peer;
    await clock.sleep(4_200);
    ok(peers.leader(leader.peer) !== null);
  },
);

groupTest(
  "a leader that expects pauses waits longer for its followers, but without a lease",
  async (peers, leader, clock) => {
    peers.expectsPauses = true;
    await leader.groups.read(leader.group);
    peers.deaf = leader.peer;
    await clock.sleep(3_900);
    equal(leader.group.node.status.role, "leader");
    equal(leader.group.leaderTerm, null);
    await clock.sleep(6_200);
    ok(leader.group.node.status.role !== "leader");
  },
);
