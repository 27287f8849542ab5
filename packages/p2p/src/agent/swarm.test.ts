// Agents with a real supernode: which nodes read the source, and how they handle failures.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { computeDigest, pieceCount } from "@sampan/oci/model";
import { PieceSet } from "../core/index.ts";
import type { NodeId } from "../wire/index.ts";
import { MiB } from "./testing/parts.ts";
import { play, type VirtualAgent } from "./testing/virtual-cluster.ts";

const content = Buffer.from(createSimulatedRandom(1, "blob").bytes(3 * MiB));
const digest = computeDigest(content);
const path = "library/app";

function received({ agent }: VirtualAgent): number {
  return [...agent.downloads()].reduce((bytes, download) => bytes + download.receivedBytes, 0);
}

test("many nodes get a blob, and its registry is read once", async () => {
  await play(async (cluster) => {
    const { source } = cluster;
    source.putBlob(path, content);
    cluster.supernode();
    const agents = ["a", "b", "c", "d"].map((name) => cluster.agent(name));
    for (const { body } of await Promise.all(agents.map((agent) => agent.get(digest)))) {
      ok(body.equals(content));
    }
    equal(source.sentBytes, content.length);
    equal(source.asked.filter((asked) => asked === "find").length, 1);
  });
});

test("a slow registry is queried once and the supernode is not marked silent", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(path, content);
    source.pause = () => clock.sleep(8_000);
    cluster.supernode();
    const agents = ["a", "b", "c", "d"].map((name) => cluster.agent(name));
    for (const { body } of await Promise.all(agents.map((agent) => agent.get(digest)))) {
      ok(body.equals(content));
    }
    equal(source.sentBytes, content.length);
    equal(source.asked.filter((asked) => asked === "find").length, 1);
  });
});

test("non-ASCII headers reach the supernode without crashing the agent", async () => {
  await play(async (cluster) => {
    const { source } = cluster;
    source.putBlob(path, content);
    const long = "é".repeat(12_000);
    source.close(path, long);
    cluster.supernode();
    const one = cluster.agent("a");
    equal((await one.get(digest, { headers: { authorization: long } })).status, 200);
    // The agent's own token, wrapping a login that is not valid text.
    const login = Buffer.alloc(11_000, 0xff).toString("base64url");
    const authorization = `Bearer sampan-agent.${login}`;
    equal((await one.get(digest, { headers: { authorization } })).status, 401);
  });
});

test("a peer cannot have an agent call addresses of its choice", async () => {
  await play(async (cluster, clock) => {
    const { network, source } = cluster;
    source.putBlob(path, content);
    cluster.supernode();
    const one = cluster.agent("a");
    const called: string[] = [];
    const [foe, victim] = ["foe", "victim"].map((name, index) => {
      const node = String(index).repeat(32) as NodeId;
      return { node, role: "agent", name, address: `${name}:22`, zone: "" } as const;
    });
    if (foe === undefined || victim === undefined) return;
    const server = network.listen(victim, ({ hello }) => void called.push(hello.name));
    const link = await network.dialer(foe).dial(one.address, {}, new AbortController().signal);
    link.receive(() => undefined);
    await one.get(digest);
    const blob = { digest, bytes: content.length, ticket: new Uint8Array() };
    const have = new PieceSet(pieceCount(content.length)).toBytes();
    link.send({ type: "enter", channel: 1, ...blob, have });
    link.send({ type: "peers", channel: 1, peers: [victim], rarest: [] });
    await clock.sleep(1_000);
    deepEqual(called, []);
    await server.close();
  });
});

test("a small blob is sent inline and is not cached", async () => {
  await play(async (cluster) => {
    const small = content.subarray(0, 10_000);
    const name = cluster.source.putBlob(path, small);
    cluster.supernode();
    const one = cluster.agent("a");
    ok((await one.get(name)).body.equals(small));
    const part = await one.get(name, { headers: { range: "bytes=100-199" } });
    ok(part.body.equals(small.subarray(100, 200)));
    deepEqual([...one.agent.downloads()], []);
  });
});

test("pulls survive a supernode crash, and it is used again on return", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(path, content);
    const supernode = cluster.supernode();
    const agents = ["a", "b"].map((name) => cluster.agent(name));
    const getting = Promise.all(agents.map((agent) => agent.get(digest)));
    while (!agents.some((agent) => received(agent) > MiB)) await clock.sleep(1);
    await supernode.stop();
    for (const { body } of await getting) ok(body.equals(content));
    cluster.supernode();
    await clock.sleep(10_000);
    const sent = source.sentBytes;
    ok((await cluster.agent("c").get(digest)).body.equals(content));
    ok(source.sentBytes < sent + content.length, "others gave it too");
  });
});

test("a request detects a hung supernode, and the agent goes back to source", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(path, content);
    const { address } = cluster.supernode();
    const one = cluster.agent("a");
    const getting = one.get(digest);
    while (received(one) < MiB) await clock.sleep(1);
    cluster.network.hang(address);
    const start = clock.monotonic();
    ok((await getting).body.equals(content));
    const tookMs = clock.monotonic() - start;
    ok(tookMs < 12_000, `it took ${tookMs} ms`);
  });
});

test("several supernodes share the blobs: each is read once, and one may die", async () => {
  await play(async (cluster) => {
    const { source } = cluster;
    cluster.supernodes = ["s1:8002", "s2:8002"];
    const supernodes = ["s1", "s2"].map((name) => cluster.supernode(name));
    const blobs = [1, 2, 3, 4].map((seed) => {
      return Buffer.from(createSimulatedRandom(seed, "several").bytes(MiB));
    });
    for (const blob of blobs) source.putBlob(path, blob);
    const agents = ["a", "b"].map((name) => cluster.agent(name));
    const pull = async (blob: Buffer): Promise<void> => {
      const got = await Promise.all(agents.map((agent) => agent.get(computeDigest(blob))));
      ok(got.every(({ body }) => body.equals(blob)));
    };
    for (const blob of blobs) await pull(blob);
    equal(source.sentBytes, 4 * MiB);
    await supernodes[0]?.stop();
    const last = Buffer.from(createSimulatedRandom(5, "several").bytes(MiB));
    source.putBlob(path, last);
    await pull(last);
    equal(source.sentBytes, 5 * MiB);
  });
});

test("cached blobs are seeded again after a restart", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(path, content);
    cluster.supernode();
    const first = cluster.agent("a");
    await first.get(digest);
    await first.stop();
    const again = cluster.agent("a", first.pieces);
    await clock.sleep(10_000);
    const sent = source.sentBytes;
    const second = cluster.agent("b");
    ok((await second.get(digest)).body.equals(content));
    equal(source.sentBytes, sent);
    // The blob is so small that it came from the supernode before the two agents connected.
    await clock.sleep(1_000);
    const [offered] = again.agent.downloads();
    const names = [...(offered?.membership.neighbours() ?? [])].map(({ link }) => link.hello.name);
    ok(names.includes("b"), `the first agent is known to ${names}`);
  });
});

test("a cached blob that is not seeded is not served to any ticket", async () => {
  await play(async (cluster, clock) => {
    const { keys, network, source } = cluster;
    source.putBlob(path, content);
    const first = cluster.agent("a");
    await first.get(digest);
    await first.stop();
    const again = cluster.agent("a", first.pieces);
    // A ticket from a supernode that was unaware of any existing copy.
    const node = "0".repeat(32) as NodeId;
    const trust = { opening: 1, isSure: true };
    const ticket = keys.signer.ticket({
      ...trust,
      digest,
      node,
      expiresMs: clock.now() + 60_000,
    });
    const foe = { node, role: "agent", name: "foe", address: "foe:4005", zone: "" } as const;
    const link = await network.dialer(foe).dial(again.address, {}, new AbortController().signal);
    link.receive(() => undefined);
    const have = new PieceSet(pieceCount(content.length)).toBytes();
    link.send({ type: "enter", channel: 1, digest, bytes: content.length, ticket, have });
    await clock.sleep(10);
    deepEqual([...again.agent.downloads()], []);
  });
});

test("a download stops when its last reader disconnects", async () => {
  await play(async (cluster, clock) => {
    cluster.source.putBlob(path, content);
    const { read } = cluster.source;
    // The source sends the first half and then stalls.
    cluster.source.read = async (wanted, range, signal) => {
      if (range.start > 0) await clock.sleep(60_000, signal);
      const end = Math.min(range.end, content.length / 2);
      return await read(wanted, { start: range.start, end }, signal);
    };
    const one = cluster.agent("a");
    const leaving = new AbortController();
    const getting = one.get(digest, { signal: leaving.signal });
    while (received(one) === 0) await clock.sleep(10);
    leaving.abort();
    await rejects(getting);
    equal([...one.agent.downloads()].length, 1);
    await clock.sleep(15_000);
    equal([...one.agent.downloads()].length, 0);
  });
});

test("an agent that stops during a download reports no digest mismatch", async () => {
  await play(async (cluster, clock) => {
    cluster.source.putBlob(path, content);
    const { read } = cluster.source;
    cluster.source.read = async (wanted, range, signal) => {
      if (range.start > 0) await clock.sleep(60_000, signal);
      return await read(wanted, { start: range.start, end: MiB }, signal);
    };
    const one = cluster.agent("a");
    const leaving = new AbortController();
    const getting = one.get(digest, { signal: leaving.signal });
    while (received(one) === 0) await clock.sleep(10);
    leaving.abort();
    await rejects(getting);
    await one.stop();
    await clock.sleep(10);
    const mismatches = cluster.world.lines.filter(({ message }) => /mismatch/.test(message));
    deepEqual(mismatches, []);
  });
});

test("an interrupted or stalled source read resumes", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(path, content);
    source.breaks.push(100_000, 50_000);
    ok((await cluster.agent("a").get(digest)).body.equals(content));
    const { read } = source;
    let hangs = 2;
    source.read = async (wanted, range, signal) => {
      if (hangs-- > 0) await clock.sleep(3_600_000, signal);
      return await read(wanted, range, signal);
    };
    const start = clock.monotonic();
    ok((await cluster.agent("b").get(digest)).body.equals(content));
    ok(clock.monotonic() - start < 10_000);
  });
});

test("without a supernode, what does not fit on the disk is passed through", async () => {
  await play(async (cluster) => {
    cluster.source.putBlob(path, content);
    const one = cluster.agent("a", undefined, MiB);
    ok((await one.get(digest)).body.equals(content));
    equal(one.pieces.usage.bytes, 0);
  });
});

test("seeded blobs are evicted for new downloads", async () => {
  await play(async (cluster) => {
    const other = Buffer.from(createSimulatedRandom(2, "blob").bytes(3 * MiB));
    const digests = [content, other].map((blob) => cluster.source.putBlob(path, blob));
    cluster.supernode();
    const one = cluster.agent("a", undefined, 4 * MiB);
    for (const each of digests) equal((await one.get(each)).status, 200);
    deepEqual(
      one.pieces.list().map((kept) => kept.digest),
      [computeDigest(other)],
    );
  });
});

test("a registry that is away: public content stays readable, private does not", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(path, content);
    source.putBlob("library/secret", content);
    source.close("library/secret", "Bearer good");
    const one = cluster.agent("a");
    const secret = { path: `/v2/library/secret/blobs/${digest}?ns=registry.example` };
    const asOwner = { ...secret, headers: { authorization: "Bearer good" } };
    equal((await one.get(digest)).status, 200);
    equal((await one.get(digest, asOwner)).status, 200);
    source.fault = () => {
      throw new IoError("unreachable", "the registry is away");
    };
    await clock.sleep(61_000);
    ok((await one.get(digest)).body.equals(content));
    equal((await one.get(digest, asOwner)).status, 502);
    equal((await one.get(digest, secret)).status, 502);
  });
});

test("a blob that became private is not served during a registry outage", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(path, content);
    const [asked, unasked] = ["a", "b"].map((name) => cluster.agent(name));
    for (const one of [asked, unasked]) equal((await one?.get(digest))?.status, 200);
    source.close(path, "Bearer good");
    await clock.sleep(61_000);
    equal((await asked?.get(digest))?.status, 401);
    source.fault = () => {
      throw new IoError("unreachable", "the registry is away");
    };
    equal((await asked?.get(digest))?.status, 502);
    await clock.sleep(3_600_000);
    equal((await unasked?.get(digest))?.status, 502);
  });
});

test("a piece that a power failure damaged is fetched again", async () => {
  await play(async (cluster, clock) => {
    cluster.source.putBlob(path, content);
    const first = cluster.agent("a");
    await first.get(digest);
    await first.stop();
    first.pieces.damage(digest, 2 * MiB);
    const again = cluster.agent("a", first.pieces);
    const start = clock.monotonic();
    ok((await again.get(digest)).body.equals(content));
    ok(clock.monotonic() - start < 1_000);
    equal([...again.agent.downloads()][0]?.isComplete, true);
  });
});
