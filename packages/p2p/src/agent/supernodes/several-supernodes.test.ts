// Agents that joined through one supernode of a cluster that has several.

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import type { Digest } from "@sampan/oci/model";
import { MiB } from "../testing/parts.ts";
import { play, type VirtualAgent, type VirtualCluster } from "../testing/virtual-cluster.ts";

const blobBytes = 3 * MiB;
const s1 = "s1:8002";
const s2 = "s2:8002";
const s3 = "s3:8002";

function putBlobs({ source }: VirtualCluster, count: number): Map<Digest, Buffer> {
  const blobs = Array.from({ length: count }, (_, seed) => {
    const content = Buffer.from(createSimulatedRandom(seed, "blob").bytes(blobBytes));
    return [source.putBlob("library/app", content), content] as const;
  });
  return new Map(blobs);
}

async function pullAll(agents: readonly VirtualAgent[], blobs: ReadonlyMap<Digest, Buffer>) {
  const pulls = agents.flatMap((agent) => {
    return [...blobs].map(async ([digest, content]) => {
      const { body, status } = await agent.get(digest);
      equal(status, 200);
      ok(body.equals(content), "it is the blob");
    });
  });
  await Promise.all(pulls);
}

function addressesOf({ agent }: VirtualAgent): string[] {
  return agent.supernodes.filter(({ answers }) => answers).map(({ address }) => address);
}

test("agents that joined at one supernode share the blobs among all, and read each once", async () => {
  await play(async (cluster, clock) => {
    const supernodes = [cluster.supernode("s1"), cluster.supernode("s2", [s1])];
    cluster.supernodes = [s1];
    const agents = ["a", "b", "c"].map((name) => cluster.agent(name));
    await clock.sleep(1_000);
    // This supernode is added later, with the address of only one other.
    supernodes.push(cluster.supernode("s3", [s2]));
    await clock.sleep(1_000);
    for (const agent of agents) deepEqual(addressesOf(agent).sort(), [s1, s2, s3]);
    const blobs = putBlobs(cluster, 12);
    await pullAll(agents, blobs);
    equal(cluster.source.sentBytes, 12 * blobBytes);
    const shares = supernodes.map(({ supernode }) => supernode.status().swarms.length);
    equal(
      shares.reduce((sum, share) => sum + share),
      12,
    );
    ok(Math.min(...shares) > 0, `each has some: ${shares}`);
  });
});

test("a supernode that dies during pulls is replaced, and regains its blobs on return", async () => {
  await play(async (cluster, clock) => {
    const first = cluster.supernode("s1", [s1, s2]);
    cluster.supernode("s2", [s1, s2]);
    cluster.supernodes = [s1];
    const agents = ["a", "b", "c", "d"].map((name) => cluster.agent(name));
    await clock.sleep(1_000);
    const blobs = putBlobs(cluster, 8);
    const pulling = pullAll(agents, blobs);
    while (cluster.source.sentBytes < 2 * blobBytes) await clock.sleep(1);
    await first.stop();
    await pulling;
    const copies = cluster.source.sentBytes / (8 * blobBytes);
    ok(copies < 1.5, `${copies} copies from the source`);
    const back = cluster.supernode("s1", [s1, s2]);
    await clock.sleep(10_000);
    for (const agent of agents) deepEqual(addressesOf(agent).sort(), [s1, s2]);
    const before = cluster.source.sentBytes;
    await pullAll([cluster.agent("late")], blobs);
    ok(cluster.source.sentBytes - before < MiB, "the nodes have them, and give them");
    ok(back.supernode.status().swarms.length > 0, "it serves again");
  });
});

test("a supernode that hangs during pulls is replaced", async () => {
  await play(async (cluster, clock) => {
    const { address } = cluster.supernode("s1");
    cluster.supernode("s2", [s1]);
    cluster.supernodes = [s1];
    const agents = ["a", "b", "c", "d"].map((name) => cluster.agent(name));
    await clock.sleep(1_000);
    const blobs = putBlobs(cluster, 8);
    const pulling = pullAll(agents, blobs);
    while (cluster.source.sentBytes < 2 * blobBytes) await clock.sleep(1);
    cluster.network.hang(address);
    const start = clock.monotonic();
    await pulling;
    const tookMs = clock.monotonic() - start;
    const copies = cluster.source.sentBytes / (8 * blobBytes);
    ok(tookMs < 15_000, `${tookMs} ms`);
    ok(copies < 1.5, `${copies} copies from the source`);
  });
});
