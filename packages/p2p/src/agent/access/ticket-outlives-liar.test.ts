// A ticket issued for a malicious registry stays valid for a minute. It must not give access to the
// private blob if the owner downloads that on another node in the meantime.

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

test("a liar's caller never gets the private blob that its owner fetches on another node", async () => {
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob("library/app", content);
    source.close("library/app", "Bearer good");
    source.putFalseBlob("evil/app", digest, others);
    cluster.supernode();
    const thief = cluster.agent("thief");
    const owner = cluster.agent("owner");
    await clock.sleep(500);
    // The content is wrong, so the supernode revokes it and denylists the registry.
    await thief.get(digest, fromLiar).catch(() => undefined);
    // From now on, the malicious registry authorizes requests but sends no data.
    const { read } = source;
    source.read = async (wanted, range, signal) => {
      if (wanted.registry === "evil.example") throw new IoError("interrupted", "it hangs up");
      return read(wanted, range, signal);
    };
    const waiting = thief.get(digest, fromLiar).catch(() => undefined);
    await clock.sleep(200);
    ok((await owner.get(digest, asOwner)).body.equals(content));
    await waiting;
    const stolen = await thief.get(digest, fromLiar).catch(() => null);
    ok(stolen === null || !stolen.body.equals(content), "the private blob was given to a stranger");
  });
});
