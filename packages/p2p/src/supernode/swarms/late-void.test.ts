// A node that was disconnected when the supernode revoked its hashes still has wrong pieces with
// valid signatures. It must not spread them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom, createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { MiB, TestCluster, wantedAs } from "../testing/cluster.ts";

const content = createSimulatedRandom(1, "true").bytes(4 * MiB);
const others = createSimulatedRandom(2, "false").bytes(4 * MiB);
const digest = computeDigest(content);

test("revoked pieces are not spread", async () => {
  const world = createSimulatedWorld(1);
  await world.drive(
    (async () => {
      const cluster = new TestCluster(world);
      const { clock } = world.env;
      const { source } = cluster;
      source.putBlob("team/app", content);
      source.putFalseBlob("evil/app", digest, others);
      const { read } = source;
      source.read = async (wanted, range, signal) => {
        const given = await read(wanted, range, signal);
        if (!given.ok || wanted.registry !== "evil.example") return given;
        const slowly = async function* () {
          for await (const chunk of given.value) {
            await clock.sleep(50);
            yield chunk;
          }
        };
        return { ok: true, value: slowly() };
      };
      const late = await cluster.node("late");
      const evil = { registry: "evil.example", repository: "evil/app", digest, credential: "" };
      await late.enter(evil);
      await clock.sleep(2_000);
      late.link?.close("the network is cut");
      await clock.sleep(10_000);
      await late.connect();
      await clock.sleep(2_000);
      const node = await cluster.node("node");
      const found = await node.find(wantedAs("", digest));
      assert.equal(found.type, "found");
      const mine = await node.enter(wantedAs("", digest));
      assert.equal(await mine.complete, true);
      await cluster.stop(late, node);
    })(),
  );
});
