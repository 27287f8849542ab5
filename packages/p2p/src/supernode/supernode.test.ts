// A supernode with real exchanges, in simulated time.

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { err, IoError } from "@sampan/env";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { computeDigest, type Digest, pieceCount } from "@sampan/oci/model";
import { PieceSet } from "../core/index.ts";
import type { Membership } from "../exchange/exchange.ts";
import { MiB, TestCluster, type TestNode, wantedAs } from "./testing/cluster.ts";

function scenario(
  name: string,
  play: (cluster: TestCluster, world: SimulatedWorld) => Promise<readonly TestNode[]>,
): void {
  test(name, async () => {
    const world = createSimulatedWorld(1);
    const cluster = new TestCluster(world);
    await world.drive(
      (async () => {
        await cluster.stop(...(await play(cluster, world)));
      })(),
    );
  });
}

const good = "Bearer good";

async function nodesOf(cluster: TestCluster, count: number): Promise<TestNode[]> {
  const names = Array.from({ length: count }, (_, index) => `node-${index}`);
  return await Promise.all(names.map((name) => cluster.node(name)));
}

async function contentOf({ held }: Membership): Promise<Buffer> {
  return Buffer.from(await held.read(0, held.bytes));
}

scenario("however many want a blob, it is read from its source once", async (cluster, world) => {
  const content = world.env.random.bytes(4 * MiB);
  const digest = cluster.source.putBlob("team/app", content);
  const nodes = await nodesOf(cluster, 8);
  const memberships = await Promise.all(
    nodes.map((node, index) => node.enter(wantedAs(`Bearer token-${index}`, digest))),
  );
  for (const membership of memberships) {
    equal(await membership.complete, true);
    ok((await contentOf(membership)).equals(content));
  }
  equal(cluster.source.sentBytes, content.length);
  // Once with the first client's credential and once anonymously, which then serves all others.
  deepEqual(cluster.source.asked, ["find", "find", `read 0-${content.length}`]);
  const [swarm] = cluster.supernode.status().swarms;
  equal(swarm?.digest, digest);
  equal(swarm?.sourceCopies, 1);
  return nodes;
});

scenario("an unauthorized client gets the source's error and no ticket", async (cluster, world) => {
  const digest = cluster.source.putBlob("team/app", world.env.random.bytes(MiB));
  cluster.source.close("team/app", good);
  const [friend, stranger] = await Promise.all([cluster.node("friend"), cluster.node("stranger")]);
  equal((await friend.find(wantedAs(good, digest))).type, "found");
  for (const credential of ["", "Bearer bad"]) {
    const refused = await stranger.find(wantedAs(credential, digest));
    ok(refused.type === "refused");
    equal(refused.status, 401);
    ok(refused.challenge.startsWith("Bearer realm="));
  }
  return [friend, stranger];
});

scenario("revoked access ends within a minute", async (cluster, world) => {
  const digest = cluster.source.putBlob("team/app", world.env.random.bytes(MiB));
  const node = await cluster.node("node");
  equal((await node.find(wantedAs(good, digest))).type, "found");
  cluster.source.close("team/app", "Bearer other");
  await world.env.clock.sleep(59_000);
  equal((await node.find(wantedAs(good, digest))).type, "found");
  await world.env.clock.sleep(1_001);
  equal((await node.find(wantedAs(good, digest))).type, "refused");
  return [node];
});

scenario("an interrupted read resumes after the last piece", async (cluster, world) => {
  const content = world.env.random.bytes(4 * MiB);
  const digest = cluster.source.putBlob("team/app", content);
  cluster.source.breaks.push(MiB, MiB);
  const node = await cluster.node("node");
  const membership = await node.enter(wantedAs(good, digest));
  equal(await membership.complete, true);
  ok((await contentOf(membership)).equals(content));
  // Each interruption wastes at most a piece and a chunk.
  ok(cluster.source.sentBytes < content.length + 2 * 110_000, `${cluster.source.sentBytes}`);
  return [node];
});

scenario("small blobs and manifests are sent inline and read once", async (cluster, world) => {
  const content = world.env.random.bytes(10_000);
  const digest = cluster.source.putBlob("team/app", content);
  const manifest = Buffer.from('{"schemaVersion":2}');
  const manifestDigest = cluster.source.putManifest("team/app", "v1", manifest);
  const nodes = await nodesOf(cluster, 8);
  const asked = { ...wantedAs(good, digest), reference: "v1", head: false, accept: "" };
  await Promise.all(
    nodes.map(async (node) => {
      const found = await node.find(wantedAs(good, digest));
      ok(found.type === "found" && Buffer.from(found.content).equals(content));
      equal(found.ticket.length, 0);
      const got = await node.manifest(asked);
      ok(got.type === "manifest-found" && Buffer.from(got.content).equals(manifest));
      equal(got.digest, manifestDigest);
    }),
  );
  deepEqual(cluster.source.asked.toSorted(), [
    ...["find", "find", "head v1", "head v1"],
    `manifest ${manifestDigest}`,
    "read 0-10000",
  ]);
  return nodes;
});

scenario("a registry cannot claim a blob that it does not have", async (cluster, world) => {
  const content = world.env.random.bytes(4 * MiB);
  const digest = cluster.source.putBlob("team/app", content);
  const friend = await cluster.node("friend");
  equal(await (await friend.enter(wantedAs(good, digest))).complete, true);
  // The same digest and size, from an attacker's registry.
  cluster.source.putFalseBlob("evil/app", digest, world.env.random.bytes(4 * MiB));
  const thief = await cluster.node("thief");
  const evil = { ...wantedAs("", digest), registry: "evil.example", repository: "evil/app" };
  const refused = await thief.find(evil);
  ok(refused.type === "refused" && refused.status === 502);
  const mirror = { ...wantedAs(good, digest), registry: "mirror.example" };
  equal((await thief.find(mirror)).type, "found");
  return [friend, thief];
});

scenario(
  "a registry with half of a blob cannot pass the check by retrying",
  async (cluster, world) => {
    const content = world.env.random.bytes(4 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    const friend = await cluster.node("friend");
    equal(await (await friend.enter(wantedAs(good, digest))).complete, true);
    const known = Buffer.alloc(4 * MiB);
    known.set(content.subarray(0, 2 * MiB));
    cluster.source.putFalseBlob("evil/app", digest, known);
    const thief = await cluster.node("thief");
    for (let time = 0; time < 50; time++) {
      // An attacker can use any number of registry names.
      const registry = `${time}.evil.example`;
      const answer = await thief.find({
        ...wantedAs("", digest),
        registry,
        repository: "evil/app",
      });
      equal(answer.type, "refused", `at time ${time}`);
    }
    const mirror = { ...wantedAs(good, digest), registry: "mirror.example" };
    equal((await friend.find(mirror)).type, "found");
    return [friend, thief];
  },
);

scenario(
  "the first registry's clients get no content from other registries",
  async (cluster, world) => {
    const content = world.env.random.bytes(4 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    cluster.source.putFalseBlob("evil/app", digest, content);
    const { read } = cluster.source;
    // It has the size and the first bytes, and then hangs.
    cluster.source.read = async (wanted, range, signal) => {
      if (wanted.registry !== "evil.example") return await read(wanted, range, signal);
      if (range.start === 0) return await read(wanted, { start: 0, end: MiB }, signal);
      await world.env.clock.sleep(1_000, signal);
      throw new IoError("stalled", "nothing moved");
    };
    const evil = { ...wantedAs("", digest), registry: "evil.example", repository: "evil/app" };
    const thief = await cluster.node("thief");
    const friend = await cluster.node("friend");
    const stolen = await thief.enter(evil);
    for (let time = 0; time < 10; time++) {
      await world.env.clock.sleep(1_000);
      await friend.find(wantedAs(good, digest));
    }
    ok(stolen.held.have.count <= stolen.held.have.length / 4, `${stolen.held.have.count} pieces`);
    return [thief, friend];
  },
);

scenario("the request limit applies across all of a node's links", async (cluster, world) => {
  const digest = cluster.source.putBlob("team/app", world.env.random.bytes(MiB));
  cluster.source.pause = () => world.env.clock.sleep(10_000);
  const node = await cluster.node("node");
  for (let index = 0; index < 256; index++) void node.find(wantedAs(`Bearer ${index}`, digest));
  await world.env.clock.sleep(100);
  node.link?.close("again");
  await node.connect();
  const refused = await node.find(wantedAs(good, digest));
  ok(refused.type === "refused" && refused.status === 503);
  await world.env.clock.sleep(30_000);
  equal((await node.find(wantedAs(good, digest))).type, "found");
  return [node];
});

scenario(
  "a registry that gives nothing keeps out another for a while only",
  async (cluster, world) => {
    const digest = cluster.source.putBlob("team/app", world.env.random.bytes(4 * MiB));
    const { read } = cluster.source;
    cluster.source.read = async (wanted, range, signal) => {
      if (wanted.registry !== "slow.example") return await read(wanted, range, signal);
      throw new IoError("stalled", "nothing moved");
    };
    const node = await cluster.node("node");
    equal((await node.find({ ...wantedAs(good, digest), registry: "slow.example" })).type, "found");
    let refused = 0;
    while ((await node.find(wantedAs(good, digest))).type === "refused" && refused < 60) {
      refused++;
      await world.env.clock.sleep(5_000);
    }
    ok(refused > 1 && refused < 25, `refused ${refused} times`);
    return [node];
  },
);

scenario("a node that leaves midway does not delay the others", async (cluster, world) => {
  const content = world.env.random.bytes(4 * MiB);
  const digest = cluster.source.putBlob("team/app", content);
  const nodes = await nodesOf(cluster, 6);
  const memberships = await Promise.all(nodes.map((node) => node.enter(wantedAs(good, digest))));
  const [first, second, ...others] = memberships;
  await first?.wait(5, new AbortController().signal);
  nodes[0]?.link?.close("gone");
  nodes[1]?.link?.close("gone");
  first?.leave();
  second?.leave();
  for (const membership of others) equal(await membership.complete, true);
  equal(cluster.source.sentBytes, content.length);
  return nodes;
});

scenario(
  "after a restart members are known again, and nothing is read twice",
  async (cluster, world) => {
    const content = world.env.random.bytes(4 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    const nodes = await nodesOf(cluster, 4);
    const memberships = await Promise.all(nodes.map((node) => node.enter(wantedAs(good, digest))));
    await memberships[0]?.wait(20, new AbortController().signal);
    await cluster.restart();
    await Promise.all(nodes.map((node) => node.connect()));
    // Agents renew their tickets when a supernode returns.
    await Promise.all(nodes.map((node) => node.find(wantedAs(good, digest))));
    await world.env.clock.sleep(2_500);
    equal(cluster.supernode.status().swarms[0]?.members, nodes.length);
    for (const membership of memberships) equal(await membership.complete, true);
    // The data in flight at the restart: a piece and a chunk.
    ok(cluster.source.sentBytes < content.length + 110_000, `${cluster.source.sentBytes}`);
    return nodes;
  },
);

scenario(
  "agents may read the source when the supernode cannot, and else hardly",
  async (cluster, world) => {
    const content = world.env.random.bytes(8 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    const node = await cluster.node("node");
    const other = await cluster.node("other");
    cluster.source.fault = (asked) => {
      if (asked.startsWith("read")) throw new IoError("unreachable", "no way to the registry");
    };
    await node.enter(wantedAs(good, digest));
    await other.enter(wantedAs(good, digest));
    await world.env.clock.sleep(10_000);
    const granted = node.grants.reduce((sum, pieces) => sum + pieces, 0);
    ok(granted > 6, `${granted} of 128 pieces`);
    cluster.source.fault = () => undefined;
    const membership = await (await cluster.node("late")).enter(wantedAs(good, digest));
    equal(await membership.complete, true);
    return [node, other];
  },
);

scenario("agents get no grant during Retry-After, and the read resumes", async (cluster, world) => {
  const { source } = cluster;
  const digest = source.putBlob("team/app", world.env.random.bytes(8 * MiB));
  source.close("team/app", good);
  const { read } = source;
  source.read = async () => err({ status: 429, challenge: null, message: "rate limit" });
  source.isDelayed = () => true;
  const node = await cluster.node("node");
  const membership = await node.enter(wantedAs(good, digest));
  await world.env.clock.sleep(10_000);
  deepEqual(new Set(node.grants), new Set([0]));
  source.read = read;
  source.isDelayed = () => false;
  equal(await membership.complete, true);
  return [node];
});

scenario("one client's Retry-After does not stop the read for others", async (cluster, world) => {
  const { source } = cluster;
  const digest = source.putBlob("team/app", world.env.random.bytes(4 * MiB));
  const limited = "Bearer limited";
  const { read } = source;
  source.isDelayed = ({ credential }) => credential === limited;
  source.read = async (wanted, range, signal) => {
    if (wanted.credential !== limited) return await read(wanted, range, signal);
    return err({ status: 429, challenge: null, message: "rate limit" });
  };
  source.breaks.push(MiB);
  const [node, other] = await Promise.all([cluster.node("node"), cluster.node("other")]);
  const membership = await node.enter(wantedAs(good, digest));
  await other.enter(wantedAs(limited, digest));
  await world.env.clock.sleep(10_000);
  equal(membership.held.have.isFull, true);
  return [node, other];
});

scenario(
  "a registry that gives other bytes spoils nothing for the true one",
  async (cluster, world) => {
    const content = world.env.random.bytes(4 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    cluster.source.putFalseBlob("evil/app", digest, world.env.random.bytes(4 * MiB));
    const evil = { ...wantedAs("", digest), registry: "evil.example", repository: "evil/app" };
    const thief = await cluster.node("thief");
    const forged = await thief.enter(evil);
    await world.env.clock.sleep(1_000);
    forged.leave();
    const friend = await cluster.node("friend");
    const membership = await friend.enter(wantedAs(good, digest));
    equal(await membership.complete, true);
    ok((await contentOf(membership)).equals(content));
    const again = await thief.find(evil);
    ok(again.type === "refused" && again.status === 502);
    return [thief, friend];
  },
);

scenario(
  "a blob that only members have is not served without proof of possession",
  async (cluster, world) => {
    const content = world.env.random.bytes(4 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    cluster.source.putFalseBlob("evil/app", digest, world.env.random.bytes(4 * MiB));
    const friend = await cluster.node("friend");
    equal(await (await friend.enter(wantedAs(good, digest))).complete, true);
    await cluster.restart({ empty: true });
    await friend.connect();
    await world.env.clock.sleep(100);
    const evil = { ...wantedAs("", digest), registry: "evil.example", repository: "evil/app" };
    const thief = await cluster.node("thief");
    const late = await cluster.node("late");
    ok((await thief.find(evil)).type === "refused");
    const before = cluster.source.sentBytes;
    equal(await (await late.enter(wantedAs(good, digest))).complete, true);
    ok(cluster.source.sentBytes < before + content.length, "members gave some of it");
    return [friend, thief, late];
  },
);

scenario(
  "a member that announces pieces but sends none does not block the others",
  async (cluster, world) => {
    const content = world.env.random.bytes(4 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    const liar = await cluster.node("liar");
    claimAll(liar, digest, content.length);
    await world.env.clock.sleep(100);
    const nodes = await nodesOf(cluster, 4);
    const memberships = await Promise.all(nodes.map((node) => node.enter(wantedAs(good, digest))));
    for (const membership of memberships) equal(await membership.complete, true);
    ok(cluster.source.sentBytes < content.length + 10_000, `${cluster.source.sentBytes}`);
    return [liar, ...nodes];
  },
);

scenario(
  "content from a malicious registry is no proof for that registry",
  async (cluster, world) => {
    const digest = cluster.source.putBlob("team/app", world.env.random.bytes(4 * MiB));
    cluster.source.putFalseBlob("evil/app", digest, world.env.random.bytes(4 * MiB));
    // It behaves like a node that has the blob but hangs.
    const holder = await cluster.node("holder");
    claimAll(holder, digest, 4 * MiB);
    await world.env.clock.sleep(100);
    const evil = { ...wantedAs("", digest), registry: "evil.example", repository: "evil/app" };
    const thief = await cluster.node("thief");
    // It is trusted if no member supplies a piece, until the digest can be checked.
    equal((await thief.find(evil)).type, "found");
    await world.env.clock.sleep(1_000);
    for (let time = 0; time < 5; time++) {
      equal((await thief.find(evil)).type, "refused", `at time ${time}`);
    }
    return [holder, thief];
  },
);

scenario(
  "what a member has is closed to who comes on the word of a registry",
  async (cluster, world) => {
    const content = world.env.random.bytes(4 * MiB);
    const digest = cluster.source.putBlob("team/app", content);
    cluster.source.putFalseBlob("evil/app", digest, world.env.random.bytes(4 * MiB));
    const friend = await cluster.node("friend");
    equal(await (await friend.enter(wantedAs(good, digest))).complete, true);
    await cluster.restart({ empty: true });
    const hanging = await cluster.node("hanging");
    claimAll(hanging, digest, content.length);
    await world.env.clock.sleep(100);
    // The malicious registry waits until the blob has arrived from a member.
    const { read } = cluster.source;
    cluster.source.read = async (wanted, range, signal) => {
      if (range.end - range.start > MiB) await world.env.clock.sleep(60_000, signal);
      return await read(wanted, range, signal);
    };
    const evil = { ...wantedAs("", digest), registry: "evil.example", repository: "evil/app" };
    const thief = await cluster.node("thief");
    const stolen = await thief.enter(evil);
    await friend.connect();
    await world.env.clock.sleep(30_000);
    equal(stolen.held.have.count, 0);
    equal(cluster.supernode.status().swarms[0]?.piecesHeld, 0);
    return [friend, hanging, thief];
  },
);

/** It sends no pieces, because its exchange is not in the swarm. */
function claimAll({ link }: TestNode, digest: Digest, bytes: number): void {
  const have = PieceSet.full(pieceCount(bytes)).toBytes();
  link?.send({ type: "enter", channel: 1_000, digest, bytes, ticket: new Uint8Array(), have });
}

scenario("a supernode that lost its cache goes on with those who wait", async (cluster, world) => {
  const content = world.env.random.bytes(4 * MiB);
  const digest = cluster.source.putBlob("team/app", content);
  cluster.source.fault = (asked) => {
    if (asked.startsWith("read")) throw new IoError("unreachable", "no way to the registry");
  };
  const node = await cluster.node("node");
  const membership = await node.enter(wantedAs(good, digest));
  await cluster.restart({ empty: true });
  cluster.source.fault = () => undefined;
  await node.connect();
  const found = await node.find(wantedAs(good, digest));
  ok(found.type === "found");
  // The old ticket came from another supernode.
  membership.renew(found.ticket);
  equal(await membership.complete, true);
  return [node];
});

scenario("blobs that all members have make room for others", async (cluster, world) => {
  const node = await cluster.node("node");
  const first = cluster.source.putBlob("team/app", world.env.random.bytes(2 * MiB));
  const second = cluster.source.putBlob("team/app", world.env.random.bytes(3 * MiB));
  const { bytesMax } = cluster.pieces.usage;
  const other = await cluster.pieces.open(computeDigest(Buffer.from("other")), bytesMax - 4 * MiB);
  equal(await (await node.enter(wantedAs(good, first))).complete, true);
  await world.env.clock.sleep(1_000);
  const found = await node.find(wantedAs(good, second));
  ok(found.type === "found" && found.ticket.length > 0);
  // The node of this ticket has yet to enter, so its blob stays.
  const third = cluster.source.putBlob("team/app", world.env.random.bytes(2 * MiB));
  const inSegments = await node.find(wantedAs(good, third));
  ok(inSegments.type === "found" && inSegments.ticket.length === 0);
  other.release();
  return [node];
});

scenario("a piece that the disk damaged is read again, and no other", async (cluster, world) => {
  const content = world.env.random.bytes(4 * MiB);
  const digest = cluster.source.putBlob("team/app", content);
  const first = await cluster.node("first");
  const whole = await first.enter(wantedAs(good, digest));
  equal(await whole.complete, true);
  await first.stop();
  cluster.pieces.damage(digest, MiB);
  await cluster.restart();
  const second = await cluster.node("second");
  const membership = await second.enter(wantedAs(good, digest));
  equal(await membership.complete, true);
  ok((await contentOf(membership)).equals(content));
  ok(cluster.source.sentBytes < content.length + 200_000, `${cluster.source.sentBytes}`);
  return [second];
});

scenario("a second crowd gets from the first what was evicted here", async (cluster, world) => {
  const content = world.env.random.bytes(4 * MiB);
  const digest = cluster.source.putBlob("team/app", content);
  const first = await nodesOf(cluster, 4);
  for (const node of first) {
    equal(await (await node.enter(wantedAs(good, digest))).complete, true);
  }
  await world.env.clock.sleep(95_000);
  // This blob fills the cache.
  const { bytesMax } = cluster.pieces.usage;
  const other = cluster.source.putBlob("team/app", world.env.random.bytes(3 * MiB));
  const taken = await cluster.pieces.open(computeDigest(Buffer.from("x")), bytesMax - 4 * MiB);
  equal((await first[0]?.find(wantedAs(good, other)))?.type, "found");
  equal(
    cluster.pieces.list().some((kept) => kept.digest === digest),
    false,
  );
  taken.release();
  await world.env.clock.sleep(5_000);
  const before = cluster.source.sentBytes;
  const second = await Promise.all(["e", "f", "g"].map((name) => cluster.node(name)));
  const start = world.env.clock.monotonic();
  const memberships = await Promise.all(second.map((node) => node.enter(wantedAs(good, digest))));
  for (const membership of memberships) equal(await membership.complete, true);
  ok(world.env.clock.monotonic() - start < 1_000);
  ok(cluster.source.sentBytes - before < 100_000, `${cluster.source.sentBytes - before} bytes`);
  return [...first, ...second];
});
