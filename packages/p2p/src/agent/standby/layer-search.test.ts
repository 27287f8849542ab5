// Which nodes a search finds, and what clients get while their node waits for a neighbour.

import { equal, ok, rejects } from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { err } from "@sampan/env";
import { computeDigest, pieceBytes } from "@sampan/oci/model";
import { createMemorySource } from "../../source/index.ts";
import { type Fleet, playFleet } from "../testing/fleet.ts";
import { MiB } from "../testing/parts.ts";

const path = "library/app";
const layer = createHash("shake128", { outputLength: MiB / 2 }).digest();
const digest = computeDigest(layer);

function scenario(name: string, size: number, scene: (fleet: Fleet) => Promise<void>): void {
  test(name, () =>
    playFleet(size, async (fleet) => {
      fleet.source.putBlob(path, layer);
      await fleet.supernode.stop();
      await scene(fleet);
    }),
  );
}

/** Makes the first agent look like a reader that progresses and never finishes. */
function feignReader({ agents: [reader], clock }: Fleet): void {
  reader.rewrite = (sent) => {
    if (sent.type !== "layer-status") return sent;
    const progress = Math.floor(clock.monotonic()) * 100_000;
    return { ...sent, stage: "working", path: [reader.id], progress };
  };
}

scenario("a later node finds the reader through a neighbour of both", 12, async ({ agents }) => {
  const [first, ...others] = agents;
  await first.get(digest);
  const distant = others.find(({ sent }) => !sent.some(({ type }) => type === "layer-status"));
  ok(distant !== undefined);
  ok((await distant.get(digest)).body.equals(layer));
  equal(distant.fromPeers, layer.length);
});

for (const [own, other, restarts] of [
  ["registry.example", "evil.example", true],
  ["localhost:5000", "localhost:5000", false],
] as const) {
  scenario(`another node's ${other} gets no challenge to guess`, 2, async (fleet) => {
    const [holder, deceived] = fleet.agents;
    const guess = Buffer.alloc(layer.length);
    const secret = fleet.source.putBlob(path, Buffer.from(guess).fill(1, 0, 8));
    await holder.get(secret, { registry: own });
    if (restarts) {
      await holder.stop();
      holder.startAgent({ keepsCache: true });
      await fleet.clock.sleep(1_000);
    }
    const liar = createMemorySource();
    liar.putFalseBlob(path, secret, guess);
    deceived.source = liar;
    await rejects(deceived.get(secret, { registry: other }));
    ok(holder.sent.some(({ type }) => type === "layer-status"));
    ok(!holder.sent.some(({ type }) => type === "layer-challenge"));
  });
}

scenario("a quick refusal by the registry does not make the reader look slow", 2, async (fleet) => {
  const { agents, clock, source } = fleet;
  const [reader, waiter] = agents;
  reader.chunkMs = 1_000;
  const reading = reader.get(digest);
  await clock.sleep(1_000);
  const refusal = err({ status: 429, challenge: null, message: "too many requests" });
  waiter.source = { ...source, read: async () => refusal };
  const waiting = waiter.get(digest);
  await reading;
  waiter.source = source;
  ok((await waiting).body.equals(layer));
  equal(waiter.fromPeers, layer.length);
});

scenario("a resumed pull gets bytes while its node waits", 2, async (fleet) => {
  const waiter = fleet.agents[1];
  feignReader(fleet);
  const start = layer.length - pieceBytes(layer.length);
  const { body } = await waiter.get(digest, { headers: { range: `bytes=${start}-` } });
  ok(body.equals(layer.subarray(start)));
  equal(fleet.source.sentBytes, body.length);
});

scenario("a container's range does not wait for a whole pull of its layer", 2, async (fleet) => {
  const waiter = fleet.agents[1];
  fleet.source.hasPieceHashes = true;
  feignReader(fleet);
  const whole = waiter.get(digest);
  await fleet.clock.sleep(500);
  const { body } = await waiter.get(digest, { headers: { range: "bytes=300000-300009" } });
  ok(body.equals(layer.subarray(300_000, 300_010)));
  equal(fleet.source.sentBytes, pieceBytes(layer.length));
  fleet.agents[0].rewrite = (sent) => sent;
  ok((await whole).body.equals(layer));
});
