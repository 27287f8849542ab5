import { equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { MiB } from "../testing/parts.ts";
import { play } from "../testing/virtual-cluster.ts";

const content = Buffer.from(createSimulatedRandom(1, "layer").bytes(4 * MiB));
const digest = computeDigest(content);
const firstBytes = { headers: { range: "bytes=0-1" } };

test("a download stops being complete when another user of the cache finds damage", async () => {
  await play(async (cluster, clock) => {
    cluster.source.putBlob("library/app", content);
    cluster.supernode();
    const before = cluster.agent("node");
    await clock.sleep(500);
    await before.get(digest);
    await before.stop();
    before.pieces.damage(digest, content.length - 1);
    const node = cluster.agent("node", before.pieces);
    await clock.sleep(500);
    equal((await node.get(digest, firstBytes)).status, 206);
    const [download] = node.agent.downloads();
    const held = await node.pieces.find(digest);
    ok(download?.wanted && held);
    equal(download.mayServe(download.wanted, true).type, "yes");
    await rejects(held.read(content.length - 1, content.length), { code: "corrupt" });
    held.release();
    equal(download.state.phase.type, "downloading");
    equal(download.mayServe(download.wanted, true).type, "wait");
  });
});

test("a download stops being partial when the exchange wants all of it", async () => {
  await play(async (cluster, clock) => {
    cluster.source.putBlob("library/app", content);
    cluster.supernode();
    const node = cluster.agent("node");
    await clock.sleep(500);
    equal((await node.get(digest, firstBytes)).status, 206);
    const [download] = node.agent.downloads();
    equal(download?.state.phase.type, "ranges");
    download.membership.wantAll();
    equal(download.state.phase.type, "downloading");
  });
});
