// The pieces of an incomplete private layer must not reach the clients of a malicious registry, for
// which a supernode with no copy issues an unproven ticket.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { computeDigest, pieceRange } from "@sampan/oci/model";
import { createMemoryPieces } from "../../pieces/index.ts";
import { MiB } from "../testing/parts.ts";
import { play, type VirtualAgent, type VirtualCluster } from "../testing/virtual-cluster.ts";

const content = randomBytes(MiB / 2);
const digest = computeDigest(content);
const owner = { headers: { authorization: "Bearer good" } };

function putBoth({ source }: VirtualCluster): void {
  source.putBlob("library/app", content);
  source.close("library/app", owner.headers.authorization);
  source.putFalseBlob("evil/app", digest, Buffer.alloc(content.length));
}

/** The malicious registry has only zeros, so any other bytes would be the owner's. */
async function assertNoLeak({ world }: VirtualCluster, node: VirtualAgent): Promise<void> {
  const path = `/v2/evil/app/blobs/${digest}?ns=evil.example`;
  const passed = await node.get(digest, { path, headers: { range: "bytes=100-199" } });
  assert.deepEqual(passed.body, Buffer.alloc(100));
  // The registry hangs for a longer range.
  const leaving = new AbortController();
  world.env.clock.timer(20_000, () => leaving.abort());
  const headers = { range: "bytes=100-1999" };
  await assert.rejects(node.get(digest, { path, headers, signal: leaving.signal }), {
    name: "AbortError",
  });
}

/** Starts an agent whose cache has the first half of the layer. */
async function interrupted(cluster: VirtualCluster): Promise<VirtualAgent> {
  const pieces = createMemoryPieces(cluster.world.env, { bytesMax: MiB });
  const held = await pieces.open(digest, content.length);
  for (let piece = 0; piece < held.have.length / 2; piece++) {
    const { start, end } = pieceRange(content.length, piece);
    await held.write(piece, content.subarray(start, end), null);
  }
  return cluster.agent("a", pieces);
}

/** Makes a registry stop in the middle of the layer. It still serves short ranges. */
function hang({ source }: VirtualCluster, registry: string, afterBytes: number): void {
  const { read } = source;
  source.read = async (wanted, range, signal) => {
    if (wanted.registry !== registry || range.end - range.start <= 1024) {
      return await read(wanted, range, signal);
    }
    async function* start(): AsyncGenerator<Uint8Array> {
      yield content.subarray(range.start, afterBytes);
      await new Promise((_, reject) =>
        signal.addEventListener("abort", () => reject(signal.reason)),
      );
    }
    return { ok: true, value: start() };
  };
}

test("an interrupted copy is not served for another registry", async () => {
  await play(async (cluster) => {
    putBoth(cluster);
    hang(cluster, "evil.example", 0);
    cluster.supernode();
    await assertNoLeak(cluster, await interrupted(cluster));
  });
});

test("an interrupted copy resumes for its own registry", async () => {
  await play(async (cluster) => {
    putBoth(cluster);
    cluster.supernode();
    const node = await interrupted(cluster);
    assert.ok((await node.get(digest, owner)).body.equals(content));
    assert.deepEqual(node.agent.received(), { peer: 0, source: 0, supernode: content.length / 2 });
  });
});

test("a layer that is being assembled is not served for another registry", async () => {
  await play(async (cluster, clock) => {
    putBoth(cluster);
    hang(cluster, "registry.example", content.length / 2);
    hang(cluster, "evil.example", 0);
    // The supernode has room for the whole layer only after the owner's request.
    const { pieces } = cluster.supernode("supernode", [], undefined, 2 * MiB);
    const other = await pieces.open(computeDigest(new Uint8Array(1)), 2 * MiB);
    const node = cluster.agent("a");
    const leaving = new AbortController();
    const pulling = node.get(digest, { ...owner, signal: leaving.signal }).catch(() => null);
    await clock.sleep(2_000);
    other.release();
    const layer = [...node.agent.downloads()].find(({ state }) => state.phase.type === "segments");
    assert.ok(layer?.membership.held.have.has(0));
    await assertNoLeak(cluster, node);
    assert.deepEqual([...(layer?.verifiedSources ?? [])], ["registry.example"]);
    leaving.abort();
    await pulling;
  });
});
