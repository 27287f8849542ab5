// A registry serves part of a blob with wrong content and then stops. The digest can never be
// checked, and the stored part would make every honest registry fail the proof of possession.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom, createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { MiB, TestCluster, wantedAs } from "../testing/cluster.ts";

const content = createSimulatedRandom(1, "true").bytes(4 * MiB);
const others = createSimulatedRandom(2, "false").bytes(4 * MiB);
const digest = computeDigest(content);

test("a partial malicious blob does not block the honest registry forever", async () => {
  const world = createSimulatedWorld(1);
  await world.drive(
    (async () => {
      const cluster = new TestCluster(world);
      const { clock } = world.env;
      const { source } = cluster;
      source.putBlob("team/app", content);
      source.putFalseBlob("evil/app", digest, others);
      // The malicious registry interrupts the read and serves no further ones.
      source.breaks.push(2 * MiB);
      const liar = await cluster.node("liar");
      const evil = { registry: "evil.example", repository: "evil/app", digest, credential: "" };
      assert.equal((await liar.find(evil)).type, "found");
      await clock.sleep(100);
      source.close("evil/app", "Bearer unknown");
      await clock.sleep(1_000);
      await liar.stop();
      const node = await cluster.node("node");
      const answers: string[] = [];
      for (const minutes of [10, 60, 1_440]) {
        await clock.sleep(minutes * 60_000);
        const found = await node.find(wantedAs("", digest));
        answers.push(found.type === "refused" ? found.message : found.type);
      }
      await cluster.stop(node);
      assert.deepEqual(answers, ["found", "found", "found"]);
    })(),
  );
});
