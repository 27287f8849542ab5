// Cached blobs survive an agent's restart, but their signed hashes do not. A supernode without the
// blob then receives pieces from these agents that it cannot verify.

import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { computeDigest } from "@sampan/oci/model";
import { MiB } from "../testing/parts.ts";
import { play } from "../testing/virtual-cluster.ts";

const content = Buffer.from(createSimulatedRandom(1, "true").bytes(6 * MiB));
const digest = computeDigest(content);

async function pull(keepers: number): Promise<{ status: number | undefined; ms: number }> {
  let result = { status: undefined as number | undefined, ms: 0 };
  await play(async (cluster, clock) => {
    const { source } = cluster;
    source.putBlob("library/app", content);
    const before = cluster.supernode();
    const kept = Array.from({ length: keepers }, (_, index) => cluster.agent(`kept ${index}`));
    await clock.sleep(500);
    for (const one of kept) ok((await one.get(digest)).body.equals(content));
    await clock.sleep(2_000);
    await Promise.all([before.stop(), ...kept.map((one) => one.stop())]);
    // Restart every node. The supernode loses its cache.
    cluster.supernode();
    for (const [index, one] of kept.entries()) cluster.agent(`kept ${index}`, one.pieces);
    await clock.sleep(20_000);
    const { read } = source;
    source.read = async (wanted, range, signal) => {
      const given = await read(wanted, range, signal);
      if (!given.ok) return given;
      // At 240 kB/s, the whole blob takes 26 s.
      const slowly = async function* () {
        for await (const chunk of given.value) {
          await clock.sleep(chunk.length / 240);
          yield chunk;
        }
      };
      return { ok: true, value: slowly() };
    };
    const newcomer = cluster.agent("newcomer");
    await clock.sleep(500);
    const start = clock.monotonic();
    const got = await newcomer.get(digest).catch(() => null);
    result = { status: got?.status, ms: clock.monotonic() - start };
  });
  return result;
}

test("a node gets a blob from agents that have started again", async () => {
  const alone = await pull(0);
  const among = await pull(2);
  equal(among.status, 200);
  // The supernode first waits three seconds for the agents.
  ok(among.ms < alone.ms + 4_000, `${among.ms} ms, and ${alone.ms} without any seeder`);
});
