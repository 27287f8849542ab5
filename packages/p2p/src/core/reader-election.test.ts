import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { type LayerStatus, ReaderElection } from "./reader-election.ts";

const layer = { digest: "layer", bytes: 10_000_000, stepBytes: 65_536 };
const roundMs = 100;

/** Runs a cluster with four random links from each node until all have the layer, and counts its readers. */
function countReaders(size: number, { seed = 1, spreadRounds = 1, firstDies = false }): number {
  const random = createSimulatedRandom(seed, "links");
  const nodes = Array.from({ length: size }, (_, index) => {
    const start = random.int(spreadRounds);
    const name = `${seed} ${index}`;
    const election = new ReaderElection(name, layer, start * roundMs);
    return { name, start, election, links: new Set<number>(), readyAt: 0, isDead: false };
  });
  for (let link = 0; link < 4 * size; link++) {
    const other = random.int(size);
    nodes[link % size]?.links.add(other);
    nodes[other]?.links.add(link % size);
  }
  let readers = 0;
  for (let round = 0; nodes.some(({ readyAt }) => readyAt === 0); round++) {
    const statuses = nodes.map(
      ({ election, isDead, name, readyAt, start }): LayerStatus<string> | null => {
        if (round < start || isDead) return null;
        if (readyAt === 0) return election.status;
        return {
          stage: round < readyAt ? "working" : "ready",
          path: [name],
          progress: round * 1e6,
        };
      },
    );
    for (const node of nodes.filter(({ readyAt, start }) => readyAt === 0 && round >= start)) {
      const seen = [...node.links].flatMap((other) => statuses[other] ?? []);
      const { type } = node.election.round(seen, { now: round * roundMs, ownBytesPerMs: 10_000 });
      if (type !== "wait") node.readyAt = round + 5;
      if (type === "read-registry") node.isDead = ++readers === 1 && firstDies;
    }
  }
  return readers;
}

test("200 nodes with few links elect one reader", () => {
  for (const seed of [1, 2]) equal(countReaders(200, { seed }), 1);
});

test("the status of a dead reader does not circulate for ever", () => {
  const readers = countReaders(100, { firstDies: true });
  ok(readers <= 5, `${readers} readers`);
});

test("few nodes read if they start at different times", () => {
  const readers = countReaders(200, { spreadRounds: 50 });
  ok(readers <= 25, `${readers} readers`);
});

test("invented progress delays a node for a limited time", () => {
  const election = new ReaderElection<string>("self", layer, 0);
  const decide = (now: number): string =>
    election.round([{ stage: "working", path: ["liar"], progress: now * 1e6 }], {
      now,
      ownBytesPerMs: 10_000,
    }).type;
  for (let now = 0; now <= 23_000; now += 1_000) equal(decide(now), "wait");
  equal(decide(24_000), "read-registry");
});
