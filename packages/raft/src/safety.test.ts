// Randomized tests: peers take steps in any order, with lost, delayed and duplicated messages,
// crashes, compactions and membership changes. Cluster checks safety at each step; this file also
// checks that the group makes progress once the faults stop. A failure prints its seed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { noBytes } from "./entry.ts";
import type { ConfChange, MemberChange } from "./members/conf-change.ts";
import type { PeerId } from "./members/peer-id.ts";
import { Cluster } from "./testing/cluster.ts";

const seeds = 100;
const steps = 10_000;
const peers: readonly PeerId[] = [1, 2, 3, 4, 5];

interface Random {
  int(below: number): number;
}

for (const asyncStorageWrites of [false, true]) {
  const name = asyncStorageWrites ? "with writes that overlap" : "with one write after another";
  test(`a group keeps Raft's safety properties under any faults, ${name}`, () => {
    for (let seed = 1; seed <= seeds; seed++) {
      try {
        walk(seed, asyncStorageWrites);
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  });
}

function walk(seed: number, asyncStorageWrites: boolean): void {
  const { random } = createSimulatedWorld(seed).env;
  const settings = {
    asyncStorageWrites,
    preVotes: random.int(2) === 0,
    checksQuorum: random.int(2) === 0,
    appendBytesMax: 1 + random.int(60),
    applyingBytesMax: 1 + random.int(60),
    inflight: { messagesMax: 1 + random.int(5), bytesMax: Number.POSITIVE_INFINITY },
  };
  const cluster = new Cluster({ voters: [1, 2, 3], random, settings });
  for (const id of [4, 5]) cluster.add(id, []);
  for (let done = 0; done < steps; done++) takeStep(cluster, random);
  for (const { id, node } of cluster.members.values()) if (node === null) cluster.start(id);
  assert.ok(goesOn(cluster), "a group without faults does not go on");
}

function takeStep(cluster: Cluster, random: Random): void {
  const id = peers[random.int(peers.length)] ?? 1;
  const member = cluster.member(id);
  // Restart dead peers soon, or nothing would be committed.
  if (member.node === null && random.int(20) === 0) cluster.start(id);
  const kind = random.int(1000);
  if (kind < 50) member.node?.tick();
  else if (kind < 350) cluster.process(id);
  else if (kind < 480) cluster.finishWork(id, "storage-append");
  else if (kind < 580) cluster.finishWork(id, "storage-apply");
  else if (kind < 940) disturb(cluster, random);
  else if (kind < 950) cluster.read(id);
  else if (kind < 980) member.node?.propose(Buffer.from(`value ${random.int(1000)}`));
  else if (kind < 988) member.node?.proposeChange(changeOf(random, cluster.leader?.status.id));
  else if (kind < 991) member.node?.transferLeader(1 + random.int(peers.length));
  else if (kind < 996) cluster.compact(id, member.disk.applied - random.int(5));
  else cluster.kill(id);
}

/** Delivers, duplicates or drops a message in flight, not necessarily the oldest. */
function disturb(cluster: Cluster, random: Random): void {
  const at = random.int(Math.min(cluster.messages.length, 8) || 1);
  const message = cluster.messages[at];
  if (message === undefined) return;
  const fate = random.int(40);
  if (fate > 0) cluster.messages.splice(at, 1);
  if (fate < 38) cluster.deliver(message);
  else cluster.lose(message);
}

/**
 * Never removes the leader: the remaining peers might need its vote, and its log may be longer than
 * theirs. Leadership must be transferred first.
 */
function changeOf(random: Random, leader: PeerId | undefined): ConfChange {
  const types = ["add-voter", "add-learner", "remove"] as const;
  const all = Array.from({ length: random.int(4) }, (): MemberChange => {
    return { type: types[random.int(3)] ?? "remove", peer: 1 + random.int(peers.length) };
  });
  const changes = all.filter(({ peer }) => peer !== leader);
  const transition = (["auto", "implicit", "explicit"] as const)[random.int(3)] ?? "auto";
  return { version: 2, transition, changes, context: noBytes };
}

/** Checks liveness: there is a leader, and a proposal is applied. */
function goesOn(cluster: Cluster): boolean {
  for (let tries = 0; tries < 60; tries++) {
    cluster.settle(10);
    const before = cluster.applied.size;
    const refusal = cluster.leader?.propose(Buffer.from("the last one"));
    cluster.settle();
    if (refusal === null && cluster.applied.size > before) return true;
  }
  return false;
}
