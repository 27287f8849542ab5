import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Region, StoreId } from "../../core/index.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { healthyNode } from "../../multiraft/fitness.ts";
import type { Envelope } from "../../multiraft/message-form.ts";
import { encodeRegion } from "../store-records.ts";
import { FullDisks } from "./full-disks.ts";
import { keepalive } from "./neighbours.ts";
import type { Replicas } from "./replicas.ts";

const region: Region = {
  id: 4,
  startKey: Buffer.alloc(0),
  endKey: null,
  epoch: { confVersion: 1, version: 1 },
  peers: [1, 2, 3].map((storeId) => ({ id: 10 + storeId, storeId, role: "voter" })),
};

function report(from: StoreId, isFull: boolean): Envelope {
  const envelope = keepalive(from, healthyNode);
  return { ...envelope, message: { ...envelope.message, reject: isFull } };
}

/** Runs store 1 as the region's leader. Every leader transfer is refused. */
async function lead(isFull: boolean, reports: readonly Envelope[], forMs: number) {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const disks = new FullDisks(clock, 1, () => isFull);
  const holds = new Map<number, boolean>();
  const heirs = new Set<number>();
  const node = {
    status: { role: "leader", progress: new Map() },
    holdAppends: (peer: number, isHeld: boolean) => holds.set(peer, isHeld),
  };
  const replicas = {
    awake: { groups: new Set() },
    held: { values: () => [region].values(), byId: () => region },
    group: () => ({ node, storage: { firstIndex: 1 } }),
    isCurrent: () => true,
    handOver: (_region: number, peer: number) => {
      heirs.add(peer);
      return false;
    },
  };
  for (const each of reports) disks.receive(each);
  const stop = new AbortController();
  clock.timer(forMs, () => stop.abort());
  await world.drive(disks.run(replicas as unknown as Replicas, stop.signal));
  return { heirs: [...heirs], holds };
}

test("a full leader tries every follower that has space", async () => {
  assert.deepEqual((await lead(true, [report(2, false), report(3, false)], 500)).heirs, [12, 13]);
});

test("a full follower that falls silent gets no entries during the time of a restart", async () => {
  assert.equal((await lead(false, [report(2, true)], 10_000)).holds.get(12), true);
  assert.equal((await lead(false, [report(2, true)], 70_000)).holds.get(12), false);
});

test("a full store refuses a snapshot unless the region needs it for a quorum", () => {
  let isFull = false;
  const disks = new FullDisks(createSimulatedWorld(1).env.clock, 1, () => isFull);
  const batch = createWriteBatch();
  batch.put("raft", Buffer.of(1), encodeRegion(region));
  const { message, ...rest } = report(2, false);
  const snapshot = { data: Buffer.from(batch.encoded()) } as unknown as typeof message.snapshot;
  const envelope = { ...rest, group: region.id, message: { ...message, to: 11, snapshot } };
  for (const store of [2, 3]) disks.receive(report(store, false));
  assert.equal(disks.refuses(envelope), false);
  isFull = true;
  assert.equal(disks.refuses(envelope), true);
  disks.receive(report(3, true));
  assert.equal(disks.refuses(envelope), false);
});
