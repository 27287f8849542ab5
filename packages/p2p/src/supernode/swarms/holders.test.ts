import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { computeDigest, type Digest } from "@sampan/oci/model";
import { play, type VirtualCluster } from "../../agent/testing/virtual-cluster.ts";
import type { NodeId } from "../../wire/index.ts";
import type { MessageOf } from "../../wire/messages.ts";

const content = randomBytes(600_000);
const digest = computeDigest(content);

type Answer = (read: MessageOf<"read-held">) => Promise<Uint8Array>;
const right: Answer = async ({ start, end }) => content.subarray(start, end);
const wrong: Answer = async ({ start, end }) => new Uint8Array(end - start);
const never: Answer = () => new Promise(() => undefined);

/** Connects a node that lists the layers. Returns its count of reads. */
async function hold(cluster: VirtualCluster, answer: Answer, added: Digest[] = [digest]) {
  const node = "0".repeat(32) as NodeId;
  const dialer = cluster.network.dialer({ node, role: "agent", name: "h", address: "", zone: "" });
  const { signal } = new AbortController();
  const link = await dialer.dial("supernode:8002", { role: "supernode" }, signal);
  const counted = { reads: 0 };
  link.receive((message) => {
    if (message.type !== "read-held") return;
    counted.reads++;
    const { request } = message;
    void answer(message).then((part) => link.send({ type: "held-part", request, content: part }));
  });
  link.send({ type: "holds", added, removed: [] });
  await cluster.world.env.clock.sleep(100);
  return counted;
}

/** Leaves a supernode that has a record of the layer, an empty cache and no registry. */
async function startOutage(cluster: VirtualCluster, cacheBytes: number): Promise<void> {
  cluster.publicRecords = new Map();
  cluster.source.putBlob("library/app", content);
  const earlier = cluster.supernode("supernode", [], undefined, cacheBytes);
  const first = cluster.agent("first");
  assert.ok((await first.get(digest)).body.equals(content));
  await Promise.all([first.stop(), earlier.stop()]);
  cluster.source.fault = () => {
    throw new IoError("unreachable", "the registry is down");
  };
  cluster.supernode("supernode", [], undefined, cacheBytes);
}

for (const [fault, answer] of Object.entries({
  "sends wrong content": wrong,
  "does not answer": never,
})) {
  test(`a layer comes from the registry if its holder ${fault}`, async () => {
    await play(async (cluster) => {
      cluster.source.putBlob("library/app", content);
      cluster.supernode();
      const counted = await hold(cluster, answer);
      const agent = cluster.agent("a");
      assert.ok((await agent.get(digest)).body.equals(content));
      assert.ok(counted.reads > 0);
      assert.equal(agent.agent.received().supernode, content.length);
    });
  });
}

test("a holder that stalls on one layer still supplies the others", async () => {
  await play(async (cluster) => {
    const { source } = cluster;
    source.putBlob("library/app", content);
    const slow = source.putBlob("library/app", content.subarray(0, 300_000));
    cluster.supernode();
    await hold(cluster, (read) => (read.digest === slow ? never : right)(read), [slow, digest]);
    const agent = cluster.agent("a");
    await agent.get(slow);
    assert.ok((await agent.get(digest)).body.equals(content));
    assert.equal(source.sentBytes, 300_000 + 8 * 1024);
  });
});

for (const [room, cacheBytes] of Object.entries({ room: 1_000_000, "no room": 0 })) {
  test(`in an outage, a supernode with ${room} waits for a slow holder`, async () => {
    await play(async (cluster, clock) => {
      await startOutage(cluster, cacheBytes);
      const hashed = clock.sleep(40_000);
      await hold(cluster, (read) => hashed.then(() => right(read)));
      const agent = cluster.agent("a");
      const got = await agent.get(digest, { headers: { range: "bytes=1-" } });
      assert.ok(got.body.equals(content.subarray(1)));
    });
  });
}

for (const honestReads of [0, 3]) {
  test(`in an outage, a holder's wrong content is not served after ${honestReads} good reads`, async () => {
    await play(async (cluster) => {
      await startOutage(cluster, 0);
      const counted = await hold(cluster, (read) =>
        (counted.reads > honestReads ? wrong : right)(read),
      );
      const got = await cluster.agent("a").get(digest, { headers: { range: "bytes=0-99" } });
      assert.ok(got.status >= 500);
      assert.ok(counted.reads > honestReads);
    });
  });
}

test("a holder does not replace a registry that has proved nothing", async () => {
  await play(async (cluster) => {
    await startOutage(cluster, 0);
    cluster.source.putFalseBlob("evil/app", digest, Buffer.alloc(content.length));
    cluster.source.fault = (asked) => {
      if (asked !== "find") throw new IoError("unreachable", "the registry is down");
    };
    const counted = await hold(cluster, right);
    const path = `/v2/evil/app/blobs/${digest}?ns=evil.example`;
    const got = await cluster.agent("a").get(digest, { path, headers: { range: "bytes=0-99" } });
    assert.deepEqual([got.status >= 500, counted.reads], [true, 0]);
  });
});
