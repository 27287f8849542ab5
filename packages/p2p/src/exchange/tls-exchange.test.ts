// The exchange over real TLS and files, with a seeding supernode and three agents.

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { parseDigest, pieceCount, pieceRange } from "@sampan/oci/model";
import { createTestCluster } from "../identity/testing/test-cluster.ts";
import { openFilePieces } from "../pieces/files.ts";
import { startTlsNode, type TlsNode } from "./testing/tls-node.ts";

const MiB = 1024 * 1024;
const bytes = 24 * MiB + 12_345;
/** The supernode's bytes per second, low enough that agents exchange pieces. */
const uploadRate = 8 * MiB;

test("three agents get a blob over TLS, byte for byte, and one of them dies on the way", async () => {
  const stream = { write: () => true };
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const keys = await createTestCluster(env);
  const directory = await mkdtemp(join(tmpdir(), "sampan-exchange-"));
  const nodes: TlsNode[] = [];
  const start = async (isSupernode: boolean): Promise<TlsNode> => {
    const pieces = await openFilePieces(env, {
      directory: join(directory, String(nodes.length)),
      bytesMax: 64 * MiB,
    });
    const identity = isSupernode ? keys.cluster.identity() : await keys.agent();
    const signer = isSupernode ? keys.cluster.signer : null;
    const rate = isSupernode ? uploadRate : null;
    const node = await startTlsNode(env, { identity, pieces, signer, uploadRate: rate });
    nodes.push(node);
    return node;
  };
  try {
    const content = randomBytes(bytes);
    const digest = parseDigest(`sha256:${createHash("sha256").update(content).digest("hex")}`);
    assert.ok(digest.ok);
    const supernode = await start(true);
    const seeds = supernode.exchange.enter({
      held: await supernode.pieces.open(digest.value, bytes),
      ticket: null,
      shared: true,
    });
    const memberships = await Promise.all(
      [1, 2, 3].map(async () => {
        const agent = await start(false);
        await agent.connect(supernode.address);
        const { node } = agent.identity;
        const trust = { opening: 1, isSure: true };
        const expiresMs = env.clock.now() + 600_000;
        const ticket = { ...trust, digest: digest.value, node, expiresMs };
        const held = await agent.pieces.open(digest.value, bytes);
        const signed = keys.cluster.signer.ticket(ticket);
        return { agent, swarm: agent.exchange.enter({ held, ticket: signed, shared: true }) };
      }),
    );
    for (let piece = 0; piece < pieceCount(bytes); piece++) {
      const { start: from, end } = pieceRange(bytes, piece);
      await seeds.fromSource(piece, content.subarray(from, end));
      if (piece === 200) await memberships[2]?.agent.stop();
    }
    let fromPeers = 0;
    for (const { swarm } of memberships.slice(0, 2)) {
      assert.equal(await swarm.complete, true);
      assert.ok(content.equals(await swarm.held.read(0, bytes)));
      fromPeers += swarm.traffic.peer;
    }
    assert.ok(fromPeers > 0);
    assert.equal(await memberships[2]?.swarm.complete, false);
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
    await keys.remove();
    await rm(directory, { recursive: true });
  }
});
