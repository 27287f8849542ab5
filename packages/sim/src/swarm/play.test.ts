// Runs small swarms with every kind of fault. Results for 10,000 nodes are in docs/results.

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

const small = "--nodes 100 --size 50MB";

for (const { faults, ratioMax } of [
  { faults: "--seed 1", ratioMax: 1.15 },
  { faults: "--kill 30% --late 10%", ratioMax: 1.3 },
  { faults: "--corrupt 10%", ratioMax: 1.35 },
  { faults: "--stalling 10% --liars 5%", ratioMax: 1.35 },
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

test("a small swarm soon gets the pieces that only a killed agent had", () => {
  const { ratio } = run("--nodes 16 --seed-rate 200Mbit --kill 30%");
  assert.ok(ratio <= 1.3, `${ratio} × the bound`);
});

test("without a supernode in the beginning agents read the source, and all get the blob", () => {
  assert.deepEqual(run(`${small} --supernode-away 0%-50%`).problems, []);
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
    "--supernode-away 50%",
    "--x 1",
    "y",
  ]) {
    const command = parseSwarmCommand(line.split(" "));
    assert.ok(command.type === "wrong", line);
    assert.match(command.why, new RegExp(line.split(" ")[0] ?? ""));
  }
});
