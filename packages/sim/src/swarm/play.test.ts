// Runs small swarms with every kind of fault. Results for large ones are in docs/results.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSwarmCommand } from "./options.ts";
import type { Outcome } from "./outcome.ts";
import { playSwarm } from "./play.ts";

function run(line: string): Outcome {
  const command = parseSwarmCommand(line.split(" "));
  assert.ok(command.type === "run", line);
  return playSwarm(command.settings);
}

// The bound is only 2 s, so the handshakes alone add about 0.05 to each ratio. The supernode's cost is
// fixed, so that a new measurement of it does not move the limits.
const small = "--nodes 100 --size 50MB --supernode-cpu 4";

for (const { faults, ratioMax } of [
  { faults: "--seed 1", ratioMax: 1.22 },
  { faults: "--kill 30% --late 10%", ratioMax: 1.3 },
  { faults: "--corrupt 10%", ratioMax: 1.35 },
  { faults: "--stalling 10% --liars 5%", ratioMax: 1.4 },
  { faults: "--supernode-away 50%-75% --source-dies", ratioMax: 1.3 },
]) {
  test(`all agents get the blob close to the bound: ${faults}`, () => {
    const outcome = run(`${small} ${faults}`);
    assert.deepEqual(outcome.problems, []);
    assert.ok(outcome.ratio <= ratioMax, `${outcome.ratio} × the bound`);
    assert.ok(outcome.sourceCopies <= 1.05, `${outcome.sourceCopies} copies from the source`);
    assert.equal(outcome.wronglyBanned, 0);
  });
}

for (const faults of [
  "--kill 30% --late 10%",
  "--corrupt 10% --liars 10%",
  "--stalling 20%",
  "--slow 30%",
]) {
  test(`on fast links, with long runs and few neighbours, all agents finish: ${faults}`, () => {
    const links = "--rate 10Gbit --seed-rate 10Gbit --source-rate 100Gbit";
    const outcome = run(`--nodes 32 --size 400MB --layers 2 ${links} ${faults}`);
    assert.deepEqual([outcome.problems, outcome.wronglyBanned], [[], 0]);
    // After 5 s without progress, an agent would seek more neighbours.
    assert.ok(outcome.slowestMs < 5_000, `${outcome.slowestMs} ms`);
  });
}

test("the largest pieces keep slow links busy", () => {
  const { ratio } = run("--nodes 40 --size 2GB --seed-rate 200Mbit");
  assert.ok(ratio <= 1.25, `${ratio} × the bound`);
});

test("a small swarm soon gets the pieces that only a killed agent had", () => {
  const { ratio } = run("--nodes 16 --seed-rate 200Mbit --kill 30%");
  assert.ok(ratio <= 1.3, `${ratio} × the bound`);
});

test("without a supernode in the beginning agents read the source, and all get the blob", () => {
  assert.deepEqual(run(`${small} --supernode-away 0%-50%`).problems, []);
});

test("the layers of an image share one bounded set of links", () => {
  const outcome = run("--nodes 80 --size 4MB --layers 20 --supernodes 5 --kill 10% --late 10%");
  assert.deepEqual(outcome.problems, []);
  assert.equal(outcome.sourceCopies, 1);
  const { linksMax = 0 } = outcome;
  assert.ok(linksMax > 24 && linksMax <= 64, `${linksMax} links`);
});

test("agents wait for the supernodes' CPU time, which several supernodes divide", () => {
  const slowestMs = (more: string) => run(`--nodes 10 --size 2MB --layers 20 ${more}`).slowestMs;
  assert.ok(slowestMs("--supernode-cpu 500") >= 5_000);
  assert.ok(slowestMs("--supernode-cpu 500 --supernodes 5") < 4_000);
  assert.ok(slowestMs("--handshake-cpu 50 --cold") > slowestMs("--handshake-cpu 0 --cold") + 400);
});

test("a run depends only on its seed", () => {
  const line = "--nodes 20 --size 10MB --kill 20% --seed";
  assert.deepEqual(run(`${line} 7`), run(`${line} 7`));
  assert.notDeepEqual(run(`${line} 7`), run(`${line} 8`));
});

test("a usage error names the invalid argument", () => {
  for (const line of [
    "--nodes x",
    "--kill 100%",
    "--rate 5",
    "--piece-size 1B",
    "--supernode-cpu x",
    "--supernode-away 50%",
    "--x 1",
    "y",
  ]) {
    const command = parseSwarmCommand(line.split(" "));
    assert.ok(command.type === "wrong", line);
    assert.match(command.why, new RegExp(line.split(" ")[0] ?? ""));
  }
});
