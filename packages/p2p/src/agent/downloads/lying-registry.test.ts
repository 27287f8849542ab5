// A malicious registry is the first to claim a digest, and serves wrong content for it.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { MiB } from "../testing/parts.ts";
import { play, type VirtualCluster } from "../testing/virtual-cluster.ts";

const content = Buffer.from(createSimulatedRandom(1, "true").bytes(3 * MiB));
const others = Buffer.from(createSimulatedRandom(2, "false").bytes(3 * MiB));
const digest = computeDigest(content);
const fromLiar = { path: `/v2/evil/app/blobs/${digest}?ns=evil.example` };

/** Both registries are slow: each of about eighty chunks takes `ms`. */
function putBoth({ source }: VirtualCluster, clock: Clock, ms: number): { liarReads: number } {
  source.putBlob("library/app", content);
  source.putFalseBlob("evil/app", digest, others);
  const { read } = source;
  const counted = { liarReads: 0 };
  source.read = async (wanted, range, signal) => {
    if (wanted.registry === "evil.example" && range.start === 0) counted.liarReads++;
    const given = await read(wanted, range, signal);
    return given.ok ? { ok: true, value: slow(given.value, clock, ms) } : given;
  };
  return counted;
}

async function* slow(
  chunks: AsyncIterable<Uint8Array>,
  clock: Clock,
  ms: number,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    await clock.sleep(ms);
    yield chunk;
  }
}

test("nodes discard a malicious registry's pieces and then get the correct blob", async () => {
  await play(async (cluster, clock) => {
    const counted = putBoth(cluster, clock, 20);
    cluster.supernode();
    const [first, second, third] = ["a", "b", "c"].map((name) => cluster.agent(name));
    const broken = [first, second].map((agent) =>
      rejects(agent?.get(digest, fromLiar) ?? Promise.resolve()),
    );
    await clock.sleep(500);
    // The honest registry does not match the stored pieces, so its client must fall back to it.
    equal((await third?.get(digest))?.status, 502);
    await Promise.all(broken);
    equal(counted.liarReads, 1);
    for (const agent of [first, second, third]) deepEqual(agent?.pieces.list(), []);

    const sent = cluster.source.sentBytes;
    const got = await Promise.all([first, second, third].map((agent) => agent?.get(digest)));
    ok(got.every((one) => one?.body.equals(content)));
    ok(cluster.source.sentBytes - sent < 1.1 * content.length, "it is read once");
  });
});

test("a lone node discards wrong content and does not download it repeatedly", async () => {
  await play(async (cluster, clock) => {
    const counted = putBoth(cluster, clock, 1);
    const one = cluster.agent("a");
    await one.get(digest, fromLiar).catch(() => undefined);
    await clock.sleep(1_000);
    deepEqual(one.pieces.list(), []);
    ok((await one.get(digest)).body.equals(content));
    const { liarReads } = counted;
    // The malicious registry's content reaches only its own client.
    await one.get(digest, fromLiar).catch(() => undefined);
    await clock.sleep(60_000);
    ok(counted.liarReads <= liarReads + 1, `${counted.liarReads} reads`);
    ok((await one.get(digest)).body.equals(content));
  });
});

test("a malicious registry's clients cannot read what a lone node cached for others", async () => {
  await play(async (cluster) => {
    const { source } = cluster;
    source.putBlob("library/app", content);
    source.close("library/app", "Bearer good");
    source.putFalseBlob("evil/app", digest, others);
    const asOwner = { headers: { authorization: "Bearer good" } };
    const one = cluster.agent("a");
    ok((await one.get(digest, asOwner)).body.equals(content));
    // Its clients get only the content that it serves itself, which fails the digest check.
    for (let time = 0; time < 3; time++) await rejects(one.get(digest, fromLiar));
    source.putBlob("mirror/app", content);
    const sent = source.sentBytes;
    const mirror = { path: `/v2/mirror/app/blobs/${digest}?ns=mirror.example` };
    ok((await one.get(digest, mirror)).body.equals(content));
    ok(source.sentBytes > sent, "after a mismatch, no other registry is accepted");
  });
});
