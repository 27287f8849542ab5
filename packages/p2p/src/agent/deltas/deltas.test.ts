import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createMemoryCodec, type DeltaCodec } from "@sampan/delta";
import { layerVersions } from "@sampan/delta/testing";
import { type Clock, ok as okResult } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { ticketLifeMs } from "../../identity/identity.ts";
import { isDeltaId, isDeltaOf } from "../../wire/delta-id.ts";
import { putImage } from "../testing/images.ts";
import { MiB } from "../testing/parts.ts";
import {
  play,
  type VirtualAgent,
  type VirtualCluster,
  type VirtualSupernode,
} from "../testing/virtual-cluster.ts";

const { random } = createSimulatedWorld(7).env;
const [v1, v2] = layerVersions(random, MiB) as [Buffer, Buffer];
const [unrelated] = layerVersions(random, MiB, 1) as [Buffer];
const repository = "library/app";

interface Scene {
  readonly cluster: VirtualCluster;
  readonly clock: Clock;
  readonly hub: VirtualSupernode;
  /** It has pulled version 1. */
  readonly node: VirtualAgent;
  readonly codec: DeltaCodec;
  /** The size of each target for which a delta was made. */
  readonly made: number[];
}

interface Settings {
  /** In bytes per second. */
  readonly rate?: number | null;
  readonly protocol?: number;
}

function playUpdate(
  scene: (scene: Scene) => Promise<void>,
  { protocol, rate = MiB / 4 }: Settings = {},
): Promise<void> {
  return play(async (cluster, clock) => {
    const real = createMemoryCodec();
    const made: number[] = [];
    const codec: DeltaCodec = {
      ...real,
      make(request, signal) {
        made.push((request.target as Uint8Array).length);
        return real.make(request, signal);
      },
    };
    cluster.loadCodec = async () => codec;
    cluster.publicRecords = new Map();
    cluster.downloadRate = rate ?? undefined;
    for (const [tag, layer] of Object.entries({ v1, v2, unrelated }))
      putImage(cluster.source, { repository, tag }, [layer]);
    const hub = cluster.supernode("supernode", [], protocol);
    const node = cluster.agent("agent");
    await pull(node, "v1", v1);
    await scene({ cluster, clock, hub, node, codec, made });
  });
}

/** Returns the share of the layer that the node has received for the pull. */
async function pull(node: VirtualAgent, tag: string, layer: Buffer): Promise<number> {
  const received = (): number => Object.values(node.agent.received()).reduce((a, b) => a + b);
  const before = received();
  equal((await node.manifest(tag)).status, 200);
  ok((await node.get(computeDigest(layer))).body.equals(layer));
  return (received() - before) / layer.length;
}

test("nodes that have the earlier layer share one delta, and the roll-out shows the saving", () =>
  playUpdate(async ({ clock, cluster, hub, made, node }) => {
    const nodes = [node, cluster.agent("second"), cluster.agent("third")];
    await Promise.all(nodes.slice(1).map((one) => pull(one, "v1", v1)));
    // The download limit can make a node look stalled, and get it a piece of version 1 from the registry.
    const fromRegistry = () => nodes.map(({ agent }) => agent.received().source);
    const before = fromRegistry();
    const shares = await Promise.all(nodes.map((one) => pull(one, "v2", v2)));
    ok(
      shares.every((share) => share > 0 && share < 0.1),
      String(shares),
    );
    deepEqual(made, [v2.length]);
    deepEqual(fromRegistry(), before);
    await clock.sleep(15_000);
    const [delta] = hub.pieces.list().filter(({ digest }) => isDeltaId(digest));
    ok(delta !== undefined);
    deepEqual(
      [v1, v2, unrelated].map((layer) => isDeltaOf(delta.digest, computeDigest(layer))),
      [true, true, false],
    );
    const rollOut = hub.supernode.rollOuts?.list().find(({ tag }) => tag === "v2");
    equal(rollOut?.savedBytes, 3 * (v2.length - delta.bytes));
    equal(rollOut.receivedBytes.fromPeers + rollOut.receivedBytes.fromSupernode, 3 * delta.bytes);
  }));

test("a rebuilt layer is served to peers", () =>
  playUpdate(async ({ clock, cluster, hub, node }) => {
    ok((await pull(node, "v2", v2)) < 0.1);
    await clock.sleep(2_000);
    const { members } =
      hub.supernode.status().swarms.find(({ bytes }) => bytes === v2.length) ?? {};
    equal(members, 1);
    const other = cluster.agent("other");
    equal(await pull(other, "v2", v2), 1);
    ok(other.agent.received().peer > 0);
  }));

test("a restarted supernode shares the delta in its cache without making it again", () =>
  playUpdate(async ({ clock, cluster, hub, made, node }) => {
    const late = cluster.agent("late");
    await pull(late, "v1", v1);
    await pull(node, "v2", v2);
    await hub.stop();
    cluster.supernode("supernode", [], undefined, hub.pieces.restart());
    await clock.sleep(20_000);
    made.length = 0;
    ok((await pull(late, "v2", v2)) < 0.1);
    deepEqual(made, []);
  }));

test("a supernode deletes a delta once it has lost one of its layers", () =>
  playUpdate(async ({ clock, hub, node }) => {
    ok((await pull(node, "v2", v2)) < 0.1);
    const deltas = () => hub.pieces.list().filter(({ digest }) => isDeltaId(digest)).length;
    await clock.sleep(130_000);
    equal(deltas(), 1);
    const base = await hub.pieces.find(computeDigest(v1));
    base?.forget();
    base?.release();
    await clock.sleep(61_000);
    equal(deltas(), 0);
  }));

test("an unrelated layer is recognized before any delta is made", () =>
  playUpdate(async ({ made, node }) => {
    equal(await pull(node, "unrelated", unrelated), 1);
    deepEqual(made, []);
  }));

test("a delta that saves little is made only once", () =>
  playUpdate(async ({ cluster, codec, made, node }) => {
    const { make } = codec;
    codec.make = (request) => make({ ...request, base: unrelated });
    const other = cluster.agent("other");
    await pull(other, "v1", v1);
    for (const one of [node, other]) equal(await pull(one, "v2", v2), 1);
    deepEqual(made, [v2.length]);
  }));

test("a preheat loads a layer as a delta", () =>
  playUpdate(async ({ clock, hub, node }) => {
    const before = node.agent.received().supernode;
    const name = { registry: "registry.example", repository, reference: "v2" };
    const content = { type: "image", ...name, credential: "", platforms: [] } as const;
    ok(hub.supernode.preheat.start({ content, scope: { type: "all" } }).ok);
    await clock.sleep(20_000);
    ok(node.agent.received().supernode - before < 0.1 * v2.length);
    equal(await pull(node, "v2", v2), 0);
  }));

for (const [name, settings] of [
  ["on a fast link", { rate: null }],
  ["from a supernode of the previous release", { protocol: 6 }],
] as const) {
  test(`a layer travels whole ${name}`, () =>
    playUpdate(async ({ clock, hub, made, node }) => {
      equal(await pull(node, "v2", v2), 1);
      deepEqual(made, []);
      await clock.sleep(15_000);
      equal(hub.supernode.rollOuts?.list().find(({ tag }) => tag === "v2")?.counts.done, 1);
    }, settings));
}

test("a range of the new layer needs no delta", () =>
  playUpdate(async ({ made, node }) => {
    await node.manifest("v2");
    const got = await node.get(computeDigest(v2), { headers: { range: "bytes=10-19" } });
    deepEqual([got.body, made], [v2.subarray(10, 20), []]);
  }));

test("a delta that gives other bytes is deleted, and the layer travels whole", () =>
  playUpdate(async ({ codec, node }) => {
    const { make } = codec;
    const other = Buffer.concat([v2.subarray(0, -1), Buffer.from([~(v2.at(-1) ?? 0)])]);
    codec.make = (request) => make({ ...request, target: other });
    ok((await pull(node, "v2", v2)) > 1);
    ok(!node.pieces.list().some(({ digest }) => isDeltaId(digest)));
  }));

test("a layer travels whole if its base vanishes while the delta is made", () =>
  playUpdate(async ({ codec, node }) => {
    const { make } = codec;
    codec.make = async (request) => {
      node.agent.release(computeDigest(v1));
      const held = await node.pieces.find(computeDigest(v1));
      held?.forget();
      held?.release();
      return await make(request);
    };
    equal(await pull(node, "v2", v2), 1);
  }));

test("a node does not wait for a late delta, which later nodes get", () =>
  playUpdate(async ({ clock, cluster, codec, node }) => {
    const late = cluster.agent("late");
    await pull(late, "v1", v1);
    const { make } = codec;
    codec.make = (request) => clock.sleep(10_000).then(() => make(request));
    const beganMs = clock.monotonic();
    equal(await pull(node, "v2", v2), 1);
    ok(clock.monotonic() - beganMs < 10_000);
    await clock.sleep(20_000);
    ok((await pull(late, "v2", v2)) < 0.1);
  }));

test("a node waits no longer for a delta than the whole layer would take", () =>
  playUpdate(
    async ({ clock, codec, made, node }) => {
      const { make } = codec;
      codec.make = (request) => clock.sleep(2_000).then(() => make(request));
      const beganMs = clock.monotonic();
      equal(await pull(node, "v2", v2), 1);
      ok(clock.monotonic() - beganMs < 1_000);
      await clock.sleep(2_000);
      deepEqual(made, [v2.length]);
    },
    { rate: 4 * MiB },
  ));

test("a supernode does not make a delta that its own registry has", () =>
  playUpdate(async ({ cluster, made, node }) => {
    const own = await createMemoryCodec().make({ base: v1, target: v2, bytesMax: MiB });
    cluster.readOwnDelta = async ({ digest }, { base }) =>
      own.ok && base === computeDigest(v1) && digest === computeDigest(v2)
        ? { bytes: own.value.size, chunks: own.value.read() }
        : null;
    ok((await pull(node, "v2", v2)) < 0.1);
    deepEqual(made, []);
  }));

test("a node does not wait for a delta if the registry is slower than its link", () =>
  playUpdate(async ({ clock, cluster, node }) => {
    cluster.limitSource(100);
    const beganMs = clock.monotonic();
    equal(await pull(node, "v2", v2), 1);
    ok(clock.monotonic() - beganMs < (1.1 * v2.length) / 100);
  }));

test("a layer comes from the registry if the supernode stops while it makes the delta", () =>
  playUpdate(async ({ clock, codec, hub, node }) => {
    codec.make = () => new Promise(() => undefined);
    clock.timer(500, () => void hub.stop());
    const before = node.agent.received().source;
    equal(await pull(node, "v2", v2), 1);
    equal(node.agent.received().source - before, v2.length);
  }));

test("a client that may not pull the base gets no delta", () =>
  playUpdate(async ({ clock, cluster, made, node }) => {
    const { find } = cluster.source;
    cluster.source.find = (wanted, signal) =>
      find(
        wanted.digest === computeDigest(v1) ? { ...wanted, repository: "gone" } : wanted,
        signal,
      );
    await clock.sleep(61_000);
    equal(await pull(node, "v2", v2), 1);
    deepEqual(made, []);
  }));

test("a registry that only claims to have the base gets no delta", () =>
  playUpdate(async ({ cluster, made, node }) => {
    const { read } = cluster.source;
    async function* zeros(bytes: number): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(bytes);
    }
    cluster.source.read = async (wanted, range, signal) =>
      wanted.registry === "other.example" && wanted.digest === computeDigest(v1)
        ? okResult(zeros(range.end - range.start))
        : await read(wanted, range, signal);
    const at = (path: string) => ({ path: `/v2/${repository}/${path}?ns=other.example` });
    for (const tag of ["v1", "v2"]) await node.manifest(tag, at(`manifests/${tag}`));
    const digest = computeDigest(v2);
    ok((await node.get(digest, at(`blobs/${digest}`))).body.equals(v2));
    deepEqual(made, []);
  }));

test("a restarted agent finds the base in its records of public images", () =>
  playUpdate(async ({ cluster, node }) => {
    await node.stop();
    ok((await pull(cluster.agent("agent", node.pieces), "v2", v2)) < 0.1);
  }));

test("the ticket of a slow delta is renewed", () =>
  playUpdate(async ({ clock, cluster, node }) => {
    const [old, added] = [random.bytes(3 * MiB), random.bytes(6 * MiB)];
    const layer = Buffer.concat([old, added]);
    putImage(cluster.source, { repository, tag: "old" }, [old]);
    putImage(cluster.source, { repository, tag: "new" }, [layer]);
    await pull(node, "old", Buffer.from(old));
    await node.stop();
    cluster.downloadRate = 72_000;
    const beganMs = clock.monotonic();
    ok((await pull(cluster.agent("agent", node.pieces), "new", layer)) < 0.7);
    ok(clock.monotonic() - beganMs > ticketLifeMs);
  }));
