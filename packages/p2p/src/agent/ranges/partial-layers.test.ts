// Layers that are read in ranges: their space, their sharing, and reads during restarts and outages.

import { deepEqual, equal, ok } from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { computeDigest, pieceBytes } from "@sampan/oci/model";
import { PrivateContent } from "../../source/index.ts";
import { MiB, runSupernode } from "../testing/parts.ts";
import { play, type VirtualAgent, type VirtualCluster } from "../testing/virtual-cluster.ts";

const repository = "library/app";
const size = 2 * MiB;
const content = randomBytes(size);
const digest = computeDigest(content);
const piece = pieceBytes(size);
const hourMs = 3_600_000;

/** Requests 100 bytes of a piece. */
function ask(
  agent: VirtualAgent,
  index: number,
  authorization?: string,
  registry = "registry.example",
) {
  const range = `bytes=${index * piece + 1}-${index * piece + 100}`;
  const path = `/v2/${registry === "evil.example" ? "evil/app" : repository}/blobs/${digest}?ns=${registry}`;
  return agent.get(digest, { path, headers: { range, ...(authorization && { authorization }) } });
}

async function read(
  agent: VirtualAgent,
  pieces: readonly number[],
  authorization?: string,
): Promise<void> {
  for (const index of pieces) {
    const { body, status } = await ask(agent, index, authorization);
    equal(status, 206);
    ok(
      body.equals(content.subarray(index * piece + 1, index * piece + 101)),
      `wrong piece ${index}`,
    );
  }
}

function setDown({ source }: VirtualCluster): void {
  source.fault = () => {
    throw new IoError("unreachable", "the registry is down");
  };
}

test("a range evicts no image, and a layer larger than the cache can be read from end to end", () =>
  play(async (cluster) => {
    cluster.source.putBlob(repository, content);
    const image = cluster.source.putBlob(repository, randomBytes(MiB / 2));
    cluster.supernode();
    const agent = cluster.agent("a", undefined, MiB);
    await agent.get(image);
    await read(agent, [31, 4]);
    deepEqual([agent.pieces.list().length, agent.pieces.usage.bytes], [2, MiB / 2 + 2 * piece]);
    await read(agent, [...Array(32).keys()]);
    ok(agent.pieces.usage.bytes <= MiB);
    await read(agent, [4]);
    ok((await agent.get(digest)).body.equals(content));
  }));

for (const isRestarted of [false, true]) {
  test(`a partly read layer serves a node minutes later${isRestarted ? ", after restarts" : ""}`, () =>
    play(async (cluster, clock) => {
      cluster.source.putBlob(repository, content);
      const supernode = cluster.supernode();
      const first = cluster.agent("a");
      const pieces = [0, 31, 7, 20, 21, 3];
      await read(first, pieces);
      if (isRestarted) {
        await first.stop();
        cluster.agent("a", first.pieces);
      }
      await clock.sleep(70_000);
      const before = cluster.source.asked.filter((each) => each === "find").length;
      await clock.sleep(120_000);
      equal(
        cluster.source.asked.filter((each) => each === "find").length,
        before,
        "an idle layer needs no tickets",
      );
      const late = cluster.agent("b");
      await read(late, pieces.slice(0, 1));
      await clock.sleep(200);
      await read(late, pieces.slice(1));
      ok(late.agent.received().peer >= 5 * piece);
      await supernode.stop();
    }));
}

test("a supernode sends each piece once to nodes that start together, and no read waits for a timer", () =>
  play(async (cluster, clock) => {
    cluster.source.putBlob(repository, content);
    cluster.supernode();
    const agents = ["a", "b", "c", "d"].map((name) => cluster.agent(name));
    await Promise.all(agents.map((agent) => read(agent, [0])));
    await clock.sleep(500);
    const sent = () => agents.reduce((sum, { agent }) => sum + agent.received().supernode, 0);
    const [before, start] = [sent(), clock.monotonic()];
    const pieces = [31, 30, 5, 17, 18, 9, 2, 25, 11, 12];
    await Promise.all(agents.map((agent) => read(agent, pieces)));
    equal(sent() - before, pieces.length * piece);
    // A message takes a simulated millisecond.
    const tookMs = clock.monotonic() - start;
    ok(tookMs <= pieces.length * 12, `${tookMs} ms`);
  }));

test("without a supernode a range costs its piece, and the registry's hashes are checked", () =>
  play(async (cluster) => {
    const { source } = cluster;
    source.putBlob(repository, content);
    source.hasPieceHashes = true;
    cluster.supernodes = [];
    const agent = cluster.agent("a");
    await read(agent, [9, 9]);
    equal(source.sentBytes, piece);
    source.putFalseBlob(repository, digest, Buffer.alloc(size));
    equal((await ask(agent, 10)).status, 502);
  }));

test("reads continue while the supernode restarts, and then use it again", () =>
  play(async (cluster, clock) => {
    cluster.source.putBlob(repository, content);
    const supernode = cluster.supernode();
    const agent = cluster.agent("a");
    await read(agent, [0]);
    await Promise.all([read(agent, [1]), supernode.stop()]);
    await read(agent, [0, 2]);
    await clock.sleep(6_000);
    await read(agent, [3]);
    cluster.supernode();
    await clock.sleep(9_000);
    const before = agent.agent.received();
    await read(agent, [0, 1, 2, 3, 4]);
    deepEqual(agent.agent.received(), { ...before, supernode: before.supernode + piece });
    equal(agent.pieces.usage.bytes, 5 * piece);
  }));

test("if the supernode cannot read the registry, a range still costs only its piece", () =>
  play(async (cluster) => {
    const { keys, network, source, world } = cluster;
    source.putBlob(repository, content);
    source.hasPieceHashes = true;
    const broken = {
      ...source,
      read: () => Promise.reject(new IoError("unreachable", "no route")),
    };
    const settings = { name: "supernode", others: [] };
    const supernode = runSupernode(world.env, { keys, network, source: broken }, settings);
    await read(cluster.agent("a"), [9, 9]);
    equal(source.sentBytes, piece);
    await supernode.stop();
  }));

test("a client that hangs up every ten seconds gets its range although the supernode is stuck", () =>
  play(async (cluster, clock) => {
    cluster.source.putBlob(repository, content);
    cluster.supernode();
    const agent = cluster.agent("a");
    await read(agent, [0]);
    for (const { membership } of agent.agent.downloads()) {
      membership.wait = (_, signal) => clock.sleep(hourMs, signal);
      membership.wantOnly = () => undefined;
    }
    const leaving = new AbortController();
    clock.timer(10_000, () => leaving.abort());
    const headers = { range: `bytes=${piece}-${piece + 1}` };
    await agent.get(digest, { headers, signal: leaving.signal }).catch(() => null);
    const start = clock.monotonic();
    await read(agent, [1]);
    ok(clock.monotonic() - start < 10_000);
  }));

test("a range is completed if its layer leaves the cache in the middle of the response", () =>
  play(async (cluster) => {
    cluster.source.putBlob(repository, content);
    cluster.supernode();
    const agent = cluster.agent("a");
    await read(agent, [0]);
    for (const { membership } of agent.agent.downloads()) {
      const { held } = membership;
      const stored = held.read.bind(held);
      held.read = (start, ...rest) => {
        if (start > 0) membership.leave();
        return stored(start, ...rest);
      };
    }
    const { body } = await agent.get(digest, { headers: { range: `bytes=0-${MiB - 1}` } });
    ok(body.equals(content.subarray(0, MiB)));
  }));

test("a token that expires after its check is challenged, and the next one works", () =>
  play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(repository, content);
    source.hasPieceHashes = true;
    source.close(repository, "Bearer 1");
    cluster.supernodes = [];
    const agent = cluster.agent("a");
    await read(agent, [0], "Bearer 1");
    source.close(repository, "Bearer 2");
    const refused = await ask(agent, 1, "Bearer 1");
    deepEqual([refused.status, "www-authenticate" in refused.headers], [401, true]);
    await read(agent, [1], "Bearer 2");
    await clock.sleep(120_000);
    await read(agent, [0, 2], "Bearer 2");
  }));

test("in an outage, only a login with a grant reads the cached ranges, also after a restart", () =>
  play(async (cluster, clock) => {
    const login = `Basic ${btoa("robot:right")}`;
    const slowHash = async (secret: string) => createHash("sha256").update(secret).digest("hex");
    const records = new Map<string, PrivateContent>();
    cluster.privateContentOf = (_, name) => {
      const { env } = cluster.world;
      const kept =
        records.get(name) ?? new PrivateContent(env, null, { maxAgeMs: hourMs, slowHash });
      records.set(name, kept);
      return kept;
    };
    cluster.source.putBlob(repository, content);
    cluster.source.close(repository, login);
    const supernode = cluster.supernode();
    const first = cluster.agent("a");
    await read(first, [0, 31], login);
    setDown(cluster);
    await supernode.stop();
    await clock.sleep(61_000);
    await read(first, [31], login);
    await first.stop();
    const again = cluster.agent("a", first.pieces);
    await read(again, [0, 31], login);
    for (const refused of [
      await ask(again, 0, `Basic ${btoa("robot:wrong")}`),
      await ask(again, 5, login),
    ]) {
      ok(refused.status >= 500, String(refused.status));
    }
  }));

test("the clients of two registries never get each other's ranges of one digest", () =>
  play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob(repository, content);
    source.putFalseBlob("evil/app", digest, Buffer.alloc(size));
    const readEvil = async (agent: VirtualAgent): Promise<void> => {
      const { body, status } = await ask(agent, 3, undefined, "evil.example");
      ok(status === 502 || body.equals(Buffer.alloc(100)));
    };
    cluster.supernodes = [];
    const [honest, poisoned] = [cluster.agent("a"), cluster.agent("b")];
    await read(honest, [3]);
    await readEvil(poisoned);
    await Promise.all([honest.stop(), poisoned.stop()]);
    await readEvil(cluster.agent("a", honest.pieces));
    cluster.supernodes = ["supernode:8002"];
    cluster.supernode();
    ok((await cluster.agent("c").get(digest)).body.equals(content));
    await clock.sleep(1_000);
    await read(cluster.agent("b", poisoned.pieces), [3, 3]);
  }));

test("a range gets no piece of another registry while the layer is downloaded whole", () =>
  play(async (cluster, clock) => {
    cluster.source.putBlob(repository, content);
    cluster.source.putFalseBlob("evil/app", digest, Buffer.alloc(size));
    cluster.supernode();
    await cluster.agent("a").get(digest);
    cluster.supernodes = [];
    const poisoned = cluster.agent("b");
    await ask(poisoned, 0, undefined, "evil.example");
    await poisoned.stop();
    cluster.supernodes = ["supernode:8002"];
    const agent = cluster.agent("b", poisoned.pieces);
    await agent.get(digest, { method: "HEAD" });
    // The whole pull is aborted if it has sent the wrong piece.
    const pull = agent.get(digest).catch(() => null);
    await clock.sleep(1);
    await read(agent, [0]);
    await pull;
  }));

test("a range gets no piece that an interrupted pull has stored without a hash", () =>
  play(async (cluster) => {
    cluster.source.putBlob(repository, content);
    cluster.supernode();
    const first = cluster.agent("a");
    await cluster.agent("b").get(digest);
    const held = await first.pieces.open(digest, size);
    await held.write(3, Buffer.alloc(piece), null);
    held.release();
    await read(first, [3]);
  }));

test("the ranges of one registry do not keep another's pull out of the cache", () =>
  play(async (cluster) => {
    cluster.source.putBlob(repository, content);
    cluster.supernodes = [];
    const agent = cluster.agent("a");
    equal((await ask(agent, 3, undefined, "mirror.example")).status, 206);
    ok((await agent.get(digest)).body.equals(content));
    ok(agent.pieces.list()[0]?.proved);
  }));
