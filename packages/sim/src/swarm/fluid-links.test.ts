import assert from "node:assert/strict";
import { test } from "node:test";
import { EventWheel } from "./event-wheel.ts";
import { FluidLinks } from "./fluid-links.ts";
import { newFlow, type PieceFlow } from "./network.ts";

/** Takes each node's uplink and downlink in bytes per millisecond. Returns each flow's end time. */
function run(
  rates: readonly (readonly [up: number, down: number])[],
  flows: readonly (readonly [from: number, to: number, bytes: number])[],
): number[] {
  const wheel = new EventWheel<PieceFlow>();
  const links = new FluidLinks<PieceFlow>((flow, at) => wheel.set(at, 0, 0, flow));
  for (const [up, down] of rates) links.addNode(up, down);
  const ends: number[] = [];
  for (const [swarm, [from, to, bytes]] of flows.entries()) {
    const layer = { swarm, bytes, pieceBytes: bytes, pieces: 1, owner: 0 };
    links.start(newFlow(from, to, layer, { first: 0, count: 1 }), 0);
  }
  while (wheel.next(1e6)) {
    const flow = wheel.payload;
    if (flow !== null && links.ring(flow, wheel.now)) ends[flow.layer.swarm] = wheel.now;
  }
  return ends.map(Math.round);
}

const equal = [
  [100, 100],
  [100, 100],
  [100, 100],
] as const;

test("a single flow gets the rate of the slower end", () => {
  assert.deepEqual(run(equal, [[0, 1, 10_000]]), [100]);
  const rates = [
    [400, 400],
    [100, 100],
  ] as const;
  assert.deepEqual(run(rates, [[0, 1, 10_000]]), [100]);
});

test("two flows share a link, and the one that stays gets all of it", () => {
  const flows = [
    [0, 1, 10_000],
    [0, 2, 5_000],
  ] as const;
  assert.deepEqual(run(equal, flows), [150, 100]);
});

test("other flows get the capacity that a limited flow cannot use", () => {
  const rates = [
    [100, 100],
    [100, 10],
    [100, 100],
  ] as const;
  const flows = [
    [0, 1, 1_000],
    [0, 2, 9_000],
  ] as const;
  assert.deepEqual(run(rates, flows), [100, 100]);
});
