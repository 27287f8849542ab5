// The figures that a supernode reports about its nodes, in simulated time.

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { MiB, TestCluster, wantedAs } from "../testing/cluster.ts";
import { SwarmStatistics } from "./statistics.ts";

const report = (fromPeers: number, fromSupernode: number) =>
  ({ type: "progress", fromPeers, fromSupernode, fromSource: 0, sent: 0 }) as const;

test("totals outlast the swarm, and a disconnected node is listed for a day", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const cluster = new TestCluster(world);
  const { supernode } = cluster;
  const run = async (): Promise<void> => {
    const digest = cluster.source.putBlob("team/app", world.env.random.bytes(MiB));
    const node = await cluster.node("worker", "eu/rack-1");
    const membership = await node.enter(wantedAs("", digest));
    await membership.complete;
    ok(node.link !== null);
    const sentMs = clock.now();
    membership.send(node.link, report(300, 100));
    await clock.sleep(100);
    const [swarm] = supernode.status().swarms;
    equal(swarm?.repository, "registry.example/team/app");
    deepEqual([swarm?.downloading, swarm?.downloadingBytes], [1, 400]);
    const [seen] = supernode.activity().nodes;
    deepEqual([seen?.name, seen?.zone, seen?.isConnected], ["worker", "eu/rack-1", true]);
    ok((seen?.lastSeenMs ?? 0) >= sentMs);

    await node.stop();
    await clock.sleep(600_000);
    deepEqual(supernode.status().swarms, []);
    const { nodes, receivedBytes } = supernode.activity();
    deepEqual(receivedBytes, { fromPeers: 300, fromSupernode: 100, fromSource: 0 });
    deepEqual([nodes[0]?.isConnected, nodes[0]?.receivedBytes], [false, receivedBytes]);
    await clock.sleep(24 * 3_600_000);
    deepEqual(supernode.activity().nodes, []);
    await cluster.stop();
  };
  await world.drive(run());
});

test("a seeder that reconnects is not counted twice", () => {
  const statistics = new SwarmStatistics<string>(1_000);
  statistics.note("first link", report(600, 400), 0, "node");
  statistics.forget("first link", "node");
  statistics.note("second link", { ...report(600, 400), sent: 50 }, 1_000, "node");
  deepEqual(statistics.totals, { fromPeers: 600, fromSupernode: 400, fromSource: 0 });
});

test("a member is downloading until it has the blob or stops receiving", () => {
  const statistics = new SwarmStatistics<string>(1_000);
  statistics.note("done", report(600, 400), 0);
  statistics.note("halfway", report(500, 0), 0);
  statistics.note("seeder", report(0, 0), 0);
  deepEqual(statistics.inProgress(1_000), { members: 1, bytes: 500 });
  deepEqual(statistics.inProgress(60_000), { members: 0, bytes: 0 });
});
