// A client of an unproven registry is still reading when the same node downloads the blob for its
// owner, long after every ticket has expired.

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
const path = `/v2/evil/app/blobs/${digest}?ns=evil.example`;
const asOwner = { headers: { authorization: "Bearer good" } };

test("a malicious registry's reader gets no bytes that the node downloads for the owner", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob("library/app", content);
    source.close("library/app", "Bearer good");
    source.putFalseBlob("evil/app", digest, others);
    cluster.supernode();
    const node = cluster.agent("node");
    await clock.sleep(500);
    await node.get(digest, { path }).catch(() => undefined);
    // All tickets have expired, but the malicious registry's public grant is cached for an hour.
    await clock.sleep(200_000);
    const { read } = source;
    source.read = async (wanted, range, signal) => {
      if (wanted.registry === "evil.example") throw new IoError("interrupted", "it hangs up");
      return read(wanted, range, signal);
    };
    let owned: Promise<unknown> | null = null;
    let stolen = false;
    for (let round = 0; round < 40 && !stolen; round++) {
      if (round === 10) owned = node.get(digest, asOwner);
      const got = await node.get(digest, { path }).catch(() => null);
      stolen = got?.body.equals(content) === true;
      await clock.sleep(100);
    }
    await owned;
    ok(!stolen, "a private blob was given away");
  });
});
