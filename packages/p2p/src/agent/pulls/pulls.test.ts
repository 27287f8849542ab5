// What a supernode learns about the pulls of real agents, in simulated time.

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { type Clock, IoError } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import {
  buildImage,
  buildIndex,
  randomLayer,
  seededRandom,
  type TestImage,
} from "@sampan/oci/testing";
import {
  play,
  type VirtualAgent,
  type VirtualCluster,
  type VirtualSupernode,
} from "../testing/virtual-cluster.ts";

const repository = "library/app";
const random = seededRandom(7);
const layer = () => randomLayer(random, { layerBytes: 300_000 });
const [base, first, second] = [layer(), layer(), layer()];
const v1 = buildImage([base, first]);
const v2 = buildImage([base, second]);
const runtime = { headers: { "user-agent": "containerd/v2.1.0" } };
const head = { ...runtime, method: "HEAD" };
const sizeOf = (blobs: readonly { bytes: Uint8Array }[]): number =>
  blobs.reduce((sum, { bytes }) => sum + bytes.length, 0);

function push({ source }: VirtualCluster, tag: string, image: TestImage): void {
  for (const blob of [image.config, ...image.layers]) source.putBlob(repository, blob.bytes);
  source.putManifest(repository, tag, image.manifest.bytes);
}

/** Requests what containerd does. */
async function pull(agent: VirtualAgent, tag: string, image: TestImage, layers = image.layers) {
  await agent.manifest(tag, head);
  await agent.manifest(image.manifest.digest, runtime);
  await agent.get(image.config.digest, runtime);
  await Promise.allSettled(layers.map(({ digest }) => agent.get(digest, runtime)));
}

/** Returns each roll-out as its tag, and the state and reason of each node. */
function seen({ supernode: { rollOuts } }: VirtualSupernode): string[] {
  return (rollOuts?.list() ?? []).map(({ id, tag }) => {
    const nodes = (rollOuts?.find(id)?.nodes ?? []).map(({ name, pull, state }) =>
      [name, state, pull?.reason ?? ""].join(" ").trim(),
    );
    return `${tag}: ${nodes.sort().join(", ")}`;
  });
}

interface Scene {
  readonly cluster: VirtualCluster;
  readonly clock: Clock;
  readonly supernode: VirtualSupernode;
  readonly a: VirtualAgent;
  readonly b: VirtualAgent;
}

function scenario(name: string, run: (scene: Scene) => Promise<void>): void {
  test(name, () =>
    play(async (cluster, clock) => {
      push(cluster, "v1", v1);
      const supernode = cluster.supernode();
      const [a, b] = [cluster.agent("a"), cluster.agent("b")];
      await clock.sleep(1_000);
      await run({ cluster, clock, supernode, a, b });
    }),
  );
}

scenario(
  "a moved tag is a new roll-out, and each has the bytes that the origin sent for it",
  async (s) => {
    await Promise.all([pull(s.a, "v1", v1), pull(s.b, "v1", v1)]);
    const cold = s.cluster.source.sentBytes;
    push(s.cluster, "v1", v2);
    await s.clock.sleep(70_000);
    await pull(s.a, "v1", v2, [second]);
    await s.clock.sleep(5_000);
    deepEqual(seen(s.supernode), ["v1: a done, b not-pulled", "v1: a done, b done"]);
    const [moved, earlier] = s.supernode.supernode.rollOuts?.list() ?? [];
    deepEqual([earlier?.readBytes, moved?.readBytes], [cold, sizeOf([v2.config, second])]);
    const { fromPeers = 0, fromSupernode = 0 } = earlier?.receivedBytes ?? {};
    equal(fromPeers + fromSupernode, 2 * sizeOf(v1.layers));
    equal(s.supernode.supernode.activity().originBytes, s.cluster.source.sentBytes);
  },
);

scenario("a pull through an index belongs to the tag and the index", async (s) => {
  const index = buildIndex([v1]).manifest;
  s.cluster.source.putManifest(repository, "all", index.bytes);
  const { manifest } = s.cluster.source;
  s.cluster.source.manifest = async (wanted, signal) => {
    const found = await manifest(wanted, signal);
    if (!found.ok || found.value.digest !== index.digest) return found;
    return { ok: true, value: { ...found.value, mediaType: index.mediaType } };
  };
  await s.a.manifest("all", head);
  await s.a.manifest(index.digest, runtime);
  await pull(s.a, v1.manifest.digest, v1);
  await s.clock.sleep(100);
  deepEqual(seen(s.supernode), ["all: a done, b not-pulled"]);
  const [found] = s.supernode.supernode.rollOuts?.list() ?? [];
  deepEqual([found?.digest, found?.manifests], [index.digest, [v1.manifest.digest]]);
});

scenario("a HEAD or an inspection is no pull, unless the runtime has the image", async (s) => {
  await s.a.manifest("v1", head);
  await s.b.manifest("v1");
  await s.b.get(v1.config.digest);
  await s.clock.sleep(5_000);
  deepEqual(seen(s.supernode), []);
  await pull(s.a, "v1", v1, []);
  await s.clock.sleep(5_000);
  push(s.cluster, "stable", v1);
  await s.a.manifest("stable", head);
  await s.clock.sleep(100);
  const nodes = "a done had-layers, b not-pulled";
  deepEqual(seen(s.supernode), [`stable: ${nodes}`, `v1: ${nodes}`]);
});

scenario(
  "a lazy pull is done, and a client that gives up has failed until it goes on",
  async (s) => {
    await pull(s.a, "v1", v1, []);
    await s.a.get(base.digest, { headers: { range: "bytes=10-20" } });
    await pull(s.b, "v1", v1, [base]);
    await s.clock.sleep(10_000);
    deepEqual(seen(s.supernode), ["v1: a done lazy, b pulling"]);
    await s.clock.sleep(30_000);
    deepEqual(seen(s.supernode), ["v1: a done lazy, b failed client-stopped"]);
    await s.b.get(first.digest, runtime);
    await s.clock.sleep(100);
    deepEqual(seen(s.supernode), ["v1: a done lazy, b done"]);
  },
);

scenario("nodes wait for a slow origin, and one that disconnects has failed", async (s) => {
  s.cluster.limitSource(10, ({ end }) => end > 100_000);
  const pulls = [pull(s.a, "v1", v1), pull(s.b, "v1", v1)];
  await s.clock.sleep(12_000);
  await s.b.stop();
  await s.clock.sleep(100);
  deepEqual(seen(s.supernode), ["v1: a pulling waiting-for-origin, b failed disconnected"]);
  await Promise.all(pulls);
});

scenario("a pull fails if nothing supplies a layer", async (s) => {
  await pull(s.a, "v1", v1, []);
  s.cluster.source.fault = () => {
    throw new IoError("unreachable", "the registry is down");
  };
  await s.a.get(first.digest, runtime);
  await s.clock.sleep(5_000);
  deepEqual(seen(s.supernode), ["v1: a failed unavailable, b not-pulled"]);
});

scenario(
  "a supernode that restarts learns of earlier pulls, and of reads from the origin",
  async (s) => {
    await pull(s.a, "v1", v1);
    await pull(s.b, "v1", v1, []);
    await s.a.stop();
    await s.supernode.stop();
    const before = s.cluster.source.sentBytes;
    await s.b.get(base.digest, runtime);
    await s.b.get(first.digest, runtime);
    const restarted = s.cluster.supernode();
    await s.clock.sleep(40_000);
    deepEqual(seen(restarted), ["v1: b done reading-origin"]);
    const [found] = restarted.supernode.rollOuts?.list() ?? [];
    equal(found?.receivedBytes.fromSource, s.cluster.source.sentBytes - before);
    ok(s.clock.now() - found.updatedMs > 39_000);
  },
);

scenario(
  "after a supernode's restart, the origin's share of earlier pulls is unknown",
  async (s) => {
    const hasMissed = ({ supernode }: Scene["supernode"]) =>
      supernode.rollOuts?.list()[0]?.hasMissedReads;
    await pull(s.a, "v1", v1);
    await s.clock.sleep(5_000);
    equal(hasMissed(s.supernode), false);
    await s.supernode.stop();
    const restarted = s.cluster.supernode();
    await s.clock.sleep(40_000);
    equal(hasMissed(restarted), true);
  },
);

scenario("a stopped preheat is not blamed on the container runtime", async (s) => {
  s.cluster.limitSource(10, ({ end }) => end > 100_000);
  const image = { registry: "registry.example", repository, reference: "v1", credential: "" };
  const { preheat } = s.supernode.supernode;
  const job = preheat.start({
    content: { type: "image", ...image, platforms: [] },
    scope: { type: "all" },
  });
  await s.clock.sleep(3_000);
  ok(job.ok && preheat.cancel(job.value));
  await s.clock.sleep(5_000);
  deepEqual(seen(s.supernode), ["v1: a failed preheat-stopped, b failed preheat-stopped"]);
});

scenario("a preheat is a roll-out of its tag, which a later pull continues", async (s) => {
  const image = { registry: "registry.example", repository, reference: "v1", credential: "" };
  const content = { type: "image", ...image, platforms: [] } as const;
  s.supernode.supernode.preheat.start({ content, scope: { type: "all" } });
  await s.clock.sleep(5_000);
  await pull(s.a, "v1", v1);
  await s.clock.sleep(100);
  deepEqual(seen(s.supernode), ["v1: a done, b done preheated"]);
  equal(s.supernode.supernode.rollOuts?.list()[0]?.readBytes, s.cluster.source.sentBytes);
});

scenario("a removal from the cache undoes a preheat, but not a runtime's pull", async (s) => {
  const image = { registry: "registry.example", repository, reference: "v1", credential: "" };
  const content = { type: "image", ...image, platforms: [] } as const;
  const preheat = async (): Promise<void> => {
    s.supernode.supernode.preheat.start({ content, scope: { type: "all" } });
    await s.clock.sleep(5_000);
  };
  await preheat();
  await pull(s.b, "v1", v1);
  await s.clock.sleep(100);
  for (const { agent, pieces } of [s.a, s.b]) {
    const held = await pieces.find(first.digest);
    ok(held && agent.release(first.digest));
    held.forget();
    held.release();
  }
  await s.clock.sleep(10_000);
  deepEqual(seen(s.supernode), ["v1: a not-pulled, b done"]);
  equal(s.supernode.supernode.rollOuts?.list()[0]?.counts.done, 1);
  await preheat();
  deepEqual(seen(s.supernode), ["v1: a done preheated, b done"]);
});

scenario(
  "pulls outlast a restart of all nodes, and a preheat only while it is cached",
  async (s) => {
    const image = { registry: "registry.example", repository, reference: "v1", credential: "" };
    const content = { type: "image", ...image, platforms: [] } as const;
    s.supernode.supernode.preheat.start({ content, scope: { type: "all" } });
    await s.clock.sleep(5_000);
    await pull(s.b, "v1", v1);
    await s.clock.sleep(5_000);
    await s.cluster.stop();
    const supernode = s.cluster.supernode();
    const a = s.cluster.agent("a", s.a.pieces);
    s.cluster.agent("b");
    await s.clock.sleep(5_000);
    deepEqual(seen(supernode), ["v1: a done preheated, b done"]);
    await a.stop();
    s.cluster.agent("a");
    await s.clock.sleep(5_000);
    deepEqual(seen(supernode), ["v1: a not-pulled, b done"]);
  },
);

scenario("the list of a node's runtime decides whether it has the image", async (s) => {
  const start = (name: string, stored: Digest[]): VirtualAgent => {
    s.cluster.listRuntime = async () => ({ containers: [], stored });
    return s.cluster.agent(name);
  };
  await Promise.all([s.a.stop(), s.b.stop()]);
  const [onC, onD]: [Digest[], Digest[]] = [[], [v1.manifest.digest]];
  const c = start("c", onC);
  start("d", onD);
  await s.clock.sleep(1_000);
  await pull(c, "v1", v1);
  await s.clock.sleep(10_000);
  deepEqual(seen(s.supernode), ["v1: c done, d done in-runtime"]);
  onC.push(...onD.splice(0));
  await s.clock.sleep(4_000);
  deepEqual(seen(s.supernode), ["v1: c done, d not-pulled"]);
  onD.push(...onC.splice(0));
  await s.clock.sleep(4_000);
  deepEqual(seen(s.supernode), ["v1: c not-pulled, d done in-runtime"]);
  await s.clock.sleep(300_000);
  await s.supernode.stop();
  const restarted = s.cluster.supernode();
  await s.clock.sleep(20_000);
  deepEqual(seen(restarted), ["v1: c not-pulled, d done in-runtime"]);
});

scenario(
  "a restarted supernode knows that none of its swarms has named a repository",
  async (s) => {
    const named = ({ supernode }: VirtualSupernode) =>
      supernode.rollOuts?.list().map(({ isNamedBySwarm }) => isNamedBySwarm);
    await pull(s.a, "v1", v1);
    await s.clock.sleep(100);
    deepEqual(named(s.supernode), [true]);
    await s.supernode.stop();
    const restarted = s.cluster.supernode();
    await s.clock.sleep(40_000);
    deepEqual([named(restarted), restarted.supernode.status().swarms], [[false], []]);
  },
);

test("of several supernodes, one has the nodes and each has its own reads", () =>
  play(async (cluster, clock) => {
    const image = buildImage([base, first, second, layer(), layer()]);
    push(cluster, "v1", image);
    cluster.supernodes = ["s1:8002", "s2:8002"];
    const all = ["s1", "s2"].map((name) => cluster.supernode(name, cluster.supernodes));
    const agents = ["a", "b", "c"].map((name) => cluster.agent(name));
    await clock.sleep(1_000);
    await Promise.all(agents.map((agent) => pull(agent, "v1", image)));
    await clock.sleep(100);
    const [one, other] = all.flatMap(({ supernode }) => supernode.rollOuts?.list() ?? []);
    ok(one && other && one.id === other.id && one.readBytes > 0 && other.readBytes > 0);
    deepEqual([one.counts.done, other.counts.done].sort(), [0, 3]);
    equal(one.readBytes + other.readBytes, cluster.source.sentBytes);
  }));
