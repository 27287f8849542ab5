// Blocks in a simulated swarm.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import {
  type BlockEntry,
  blockListId,
  blockListLimits,
  computeDigest,
  conceal,
  type Digest,
  type SwarmBlockList,
} from "@sampan/oci/model";
import { putImage } from "../agent/testing/images.ts";
import {
  play,
  type VirtualAgent,
  type VirtualCluster,
  type VirtualSupernode,
} from "../agent/testing/virtual-cluster.ts";

const layerOf = (byte: number): Uint8Array => new Uint8Array(300_000).fill(byte);
const [base, bad, good] = [layerOf(1), layerOf(2), layerOf(3)];
const digestOf = (text: string): Digest => computeDigest(Buffer.from(text));

function entryOf(digest: Digest, rest: Partial<BlockEntry> = {}): BlockEntry {
  return { digest, prefixes: [], manifests: [], blobs: [], ...rest };
}

function listOf(version: number, entries: BlockEntry[], secret = "main"): SwarmBlockList {
  return { id: blockListId(secret), version, registry: "registry.example", entries };
}

function publish({ supernode }: VirtualSupernode, list: SwarmBlockList): void {
  ok(supernode.blocks.publish(list).ok);
}

/** Stores two images with one base, pulls both through the agent, and returns the digest of `bad`. */
async function pullImages({ source }: VirtualCluster, agent: VirtualAgent): Promise<Digest> {
  putImage(source, { repository: "library/app", tag: "good" }, [base, good]);
  putImage(source, { repository: "library/app", tag: "bad" }, [base, bad]);
  equal((await agent.manifest("good")).status, 200);
  const { body } = await agent.manifest("bad");
  for (const layer of [base, bad, good]) equal((await agent.get(computeDigest(layer))).status, 200);
  return computeDigest(body);
}

function failRegistry({ source }: VirtualCluster): void {
  source.fault = () => {
    throw new IoError("unreachable", "the registry is down");
  };
}

for (const form of ["plain", "concealed"]) {
  test(`a ${form} block refuses the tag and the digest, spares shared layers, and can be undone`, () =>
    play(async (cluster, clock) => {
      const supernode = cluster.supernode();
      const agent = cluster.agent("a");
      const digest = await pullImages(cluster, agent);
      publish(supernode, listOf(1, [entryOf(form === "plain" ? digest : conceal(digest))]));
      await clock.sleep(100);
      const refusal = await agent.manifest("bad");
      equal(refusal.status, 451);
      match(refusal.body.toString(), /is blocked by registry\.example/);
      equal((await agent.manifest(digest, { method: "HEAD" })).status, 451);
      equal((await agent.manifest("good")).status, 200);
      const dropped = new Set(cluster.dropped.get("a"));
      deepEqual(
        [digest, ...[bad, base, good].map((it) => computeDigest(it))].map((it) => dropped.has(it)),
        [true, true, false, false],
      );
      // This supernode records no manifests, so it cannot tell what a concealed digest stands for.
      deepEqual(cluster.dropped.get("supernode") ?? [], form === "plain" ? [digest] : []);

      publish(supernode, listOf(2, []));
      await clock.sleep(100);
      equal((await agent.manifest("bad")).status, 200);
    }));
}

test("a node that was offline serves nothing before it has a long list", () =>
  play(async (cluster, clock) => {
    cluster.publicRecords = new Map();
    const supernode = cluster.supernode();
    const first = cluster.agent("a");
    const digest = await pullImages(cluster, first);
    await first.stop();
    const blobs = Array.from({ length: 1_000 }, (_, index) => digestOf(`blob ${index}`));
    const others = Array.from({ length: 60 }, (_, index) =>
      entryOf(digestOf(`${index}`), { blobs }),
    );
    const list = listOf(1, [...others, entryOf(digest)]);
    publish(supernode, list);
    await clock.sleep(100);
    const reported = () => supernode.supernode.blocks.agentsSince("").agents;
    deepEqual(reported()[0]?.lists, []);

    // The supernode is left out, so that only the agent can refuse.
    supernode.supernode.blocks.lists.guard = (_wanted, find) => find();
    failRegistry(cluster);
    const second = cluster.agent("a", first.pieces);
    equal((await second.manifest(digest)).status, 451);
    await clock.sleep(100);
    deepEqual(reported()[0]?.lists, [{ id: list.id, version: 1 }]);

    await Promise.all([second.stop(), supernode.stop()]);
    equal((await cluster.agent("a", first.pieces).manifest(digest)).status, 451);
  }));

test("neither a stale supernode, an empty one nor another registry lifts a block", () =>
  play(async (cluster, clock) => {
    cluster.supernodes = ["one:8002", "two:8002"];
    const [one, two] = [cluster.supernode("one"), cluster.supernode("two")];
    const agent = cluster.agent("a");
    const digest = await pullImages(cluster, agent);
    publish(one, listOf(2, [entryOf(digest)]));
    await clock.sleep(100);
    await one.stop();
    cluster.storedBlocks.delete("one");
    cluster.supernode("one");
    publish(two, listOf(1, []));
    publish(two, listOf(9, [], "replica"));
    await clock.sleep(10_000);
    equal((await agent.manifest("bad")).status, 451);
  }));

test("a supernode keeps its blocks across a restart, and refuses a preheat", () =>
  play(async (cluster, clock) => {
    const first = cluster.supernode();
    const digest = await pullImages(cluster, cluster.agent("a"));
    publish(first, listOf(1, [entryOf(digestOf("index"), { manifests: [digest] })]));
    await clock.sleep(100);
    await first.stop();
    const { preheat } = cluster.supernode().supernode;
    const name = { registry: "registry.example", repository: "library/app", reference: "bad" };
    const content = { type: "image", ...name, credential: "", platforms: [] } as const;
    const job = preheat.start({ content, scope: { type: "supernode" } });
    await clock.sleep(1_000);
    match((job.ok && preheat.status(job.value)?.error) || "", /is blocked/);
  }));

test("a block with prefixes refuses nothing in other repositories", () =>
  play(async (cluster, clock) => {
    const supernode = cluster.supernode();
    const agent = cluster.agent("a");
    const digest = await pullImages(cluster, agent);
    for (const [version, prefix, status] of [
      [1, "team/", 200],
      [2, "library/", 451],
    ] as const) {
      publish(supernode, listOf(version, [entryOf(digest, { prefixes: [prefix] })]));
      await clock.sleep(100);
      equal((await agent.manifest("bad")).status, status);
    }
  }));

test("a layer that a lazy container reads is served, and dropped after its last read", () =>
  play(async (cluster, clock) => {
    const supernode = cluster.supernode();
    const agent = cluster.agent("a");
    const digest = await pullImages(cluster, agent);
    const layer = computeDigest(bad);
    const read = () => agent.get(layer, { headers: { range: "bytes=10-19" } });
    await read();
    publish(supernode, listOf(1, [entryOf(digest, { blobs: [layer] })]));
    failRegistry(cluster);
    for (let round = 0; round < 4; round++) {
      await clock.sleep(5 * 60_000);
      equal((await read()).status, 206);
    }
    ok(!cluster.dropped.get("a")?.includes(layer));
    await clock.sleep(11 * 60_000);
    ok(cluster.dropped.get("a")?.includes(layer));
  }));

test("an agent confirms a block only once it is on its disk", () =>
  play(async (cluster, clock) => {
    const supernode = cluster.supernode();
    const agent = cluster.agent("a");
    const digest = await pullImages(cluster, agent);
    const confirmed = () => supernode.supernode.blocks.agentsSince("").agents[0]?.lists.length;
    cluster.fullDisks.add("a");
    publish(supernode, listOf(1, [entryOf(digest)]));
    await clock.sleep(60_000);
    equal(confirmed(), 0);
    cluster.fullDisks.clear();
    await clock.sleep(60_000);
    equal(confirmed(), 1);
  }));

test("a supernode with too many lists replaces an empty one, or else refuses", () =>
  play(async (cluster) => {
    const supernode = cluster.supernode();
    const entries = [entryOf(digestOf("image"))];
    for (let index = 0; index < blockListLimits.listsMax; index++)
      publish(supernode, listOf(1, index === 0 ? [] : entries, `${index}`));
    publish(supernode, listOf(1, entries, "next"));
    ok(!supernode.supernode.blocks.publish(listOf(1, entries, "last")).ok);
  }));
