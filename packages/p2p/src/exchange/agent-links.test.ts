import assert from "node:assert/strict";
import { test } from "node:test";
import { neighboursMax } from "../core/index.ts";
import type { Membership } from "./exchange.ts";
import { bytesOf, inCluster, KiB, type TestCluster, type TestNode } from "./testing/cluster.ts";

function agentsOf(membership: Membership): number {
  return [...membership.neighbours()].filter(({ link }) => link.role === "agent").length;
}

/** Connects more peers than the node accepts. Returns the set of those that stay connected. */
async function crowd(cluster: TestCluster, node: TestNode): Promise<Set<number>> {
  const open = new Set<number>();
  for (let number = 0; number < neighboursMax + 10; number++) {
    const { link } = await cluster.puppet(node, `peer ${number}`);
    open.add(number);
    void link.closed.then(() => open.delete(number));
  }
  return open;
}

test("a rare blob is found and served while both nodes are at their limit", () =>
  inCluster(1, async (cluster, { env }) => {
    const blob = cluster.blob(128 * KiB);
    const seed = await cluster.seed(blob);
    const [holder, reader] = [await cluster.agent(), await cluster.agent()];
    await (await cluster.enter(holder, blob)).complete;
    const crowds = [await crowd(cluster, holder), await crowd(cluster, reader)];
    seed.leave();
    await env.clock.sleep(3_000);
    for (const { size } of crowds) assert.equal(size, neighboursMax);

    const download = await cluster.enter(reader, blob);
    download.addPeers([holder.self]);
    await env.clock.sleep(1_000);
    assert.deepEqual(await bytesOf(download), Buffer.from(blob.content));
    for (const { size } of crowds) assert.equal(size, neighboursMax - 1);
  }));

test("seeders end their sessions, and their link serves the next blob without a supernode", () =>
  inCluster(2, async (cluster, { env }) => {
    const [first, next] = [cluster.blob(128 * KiB), cluster.blob(128 * KiB)];
    await cluster.seed(first);
    await cluster.seed(next);
    const [holder, reader] = [await cluster.agent(), await cluster.agent()];
    const held = [await cluster.enter(holder, first), await cluster.enter(holder, next)];
    await cluster.enter(reader, first);
    await env.clock.sleep(2_000);
    assert.deepEqual(held.map(agentsOf), [1, 0]);
    await env.clock.sleep(300_000);
    assert.deepEqual(held.map(agentsOf), [0, 0]);

    cluster.supernode.stop();
    const download = await cluster.enter(reader, next);
    await env.clock.sleep(1_000);
    assert.equal(download.traffic.peer, next.content.byteLength);
  }));
