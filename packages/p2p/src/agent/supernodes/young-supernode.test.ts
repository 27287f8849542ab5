// A supernode that has just started has no members yet, so it trusts the first registry.

import { ok } from "node:assert/strict";
import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { MiB } from "../testing/parts.ts";
import { play } from "../testing/virtual-cluster.ts";

const content = Buffer.from(createSimulatedRandom(1, "true").bytes(3 * MiB));
const others = Buffer.from(createSimulatedRandom(2, "false").bytes(3 * MiB));
const digest = computeDigest(content);
const fromLiar = { path: `/v2/evil/app/blobs/${digest}?ns=evil.example` };
const asOwner = { headers: { authorization: "Bearer good" } };

test("after a supernode's restart a liar's caller gets nothing of what agents keep", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob("library/app", content);
    source.close("library/app", "Bearer good");
    source.putFalseBlob("evil/app", digest, others);
    const { read } = source;
    source.read = async (wanted, range, signal) => {
      if (wanted.registry === "evil.example") throw new IoError("interrupted", "it hangs up");
      return read(wanted, range, signal);
    };
    const before = cluster.supernode();
    const owner = cluster.agent("owner");
    await clock.sleep(500);
    ok((await owner.get(digest, asOwner)).body.equals(content));
    await before.stop();
    // After the outage the agents are backing off, so the attacker's agent connects first.
    await clock.sleep(60_000);
    cluster.supernode();
    const thief = cluster.agent("thief");
    await clock.sleep(50);
    let stolen = false;
    for (let round = 0; round < 20 && !stolen; round++) {
      const got = await thief.get(digest, fromLiar).catch(() => null);
      stolen = got?.body.equals(content) === true;
      await clock.sleep(500);
    }
    ok(!stolen, "a private blob was given to a stranger");
  });
});
