import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createHandlerTransport, openNode } from "@sampan/kv/client/testing";
import type { ApiVersion } from "@sampan/kv/core";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { type Comparison, report } from "./compare.ts";
import { intended } from "./intended.ts";
import { kinds } from "./kinds.ts";
import { readRecording } from "./recording.ts";
import { replay, runPlan } from "./run.ts";
import { type Endpoint, Store } from "./store.ts";
import { parseStep, showStep } from "./text.ts";

/** Runs `body` in simulated time. It can start any number of Sampan nodes. */
function withNodes<Result>(
  body: (start: (apiVersion: ApiVersion) => Promise<Endpoint>) => Promise<Result>,
): Promise<Result> {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const stop = new AbortController();
  const running: Promise<void>[] = [];
  const start = async (apiVersion: ApiVersion): Promise<Endpoint> => {
    const node = await openNode(env, { engine: createMemoryEngine(env, {}) }, { apiVersion });
    const pd = "pd.test:2379";
    await node.listenAt(pd, "store.test:20160");
    running.push(node.run(stop.signal));
    const transport = createHandlerTransport((address) => (address === pd ? node.pd : node.store));
    return { transport, clock: env.clock, pd };
  };
  const end = () => {
    stop.abort();
    return Promise.all(running);
  };
  return world.drive(body(start).finally(end));
}

const failures = (results: readonly Comparison[]) =>
  results.filter(({ unlisted }) => unlisted !== null).map(report);

test("the store responds as the recorded TiKV did, except where it is meant to differ", async () => {
  const recording = await readRecording();
  const results: Comparison[] = [];
  for (const kind of kinds) {
    const scripts = recording.filter((script) => script.kind === kind.name);
    assert.notEqual(scripts.length, 0, `the recording has no sequence of the kind ${kind.name}`);
    const run = withNodes(async (start) =>
      replay(await Store.open(await start(kind.space.api), kind.space), kind, scripts),
    );
    results.push(...(await run));
  }
  assert.equal(failures(results).join("\n\n"), "");
  const seen = new Set(results.flatMap(({ listed }) => listed));
  const outdated = intended.filter((entry) => !seen.has(entry)).map(({ reason }) => reason);
  assert.deepEqual(outdated, [], "every listed difference occurs in the recording");
});

test("sequences of every kind give the same responses on two Sampan stores", async () => {
  for (const kind of kinds) {
    const results: Comparison[] = [];
    await withNodes(async (start) => {
      const endpoints = { tikv: await start(kind.space.api), sampan: await start(kind.space.api) };
      const plan = { seed: 1, numbers: new Map([[kind, [0, 1, 2, 3]]]) };
      for await (const result of runPlan(plan, kind.space, endpoints)) results.push(result);
    });
    assert.equal(failures(results).join("\n\n"), "");
    assert.equal(results.length, 4);
    for (const { listed, script } of results) {
      assert.deepEqual(listed, []);
      const { prefix, steps } = script;
      const parsed = steps.map((step) => parseStep(showStep(step, prefix), prefix));
      assert.deepEqual(parsed, steps);
    }
  }
});

test("another value is reported with its sequence and the command that replays it", async () => {
  const kind = kinds.find(({ name }) => name === "raw");
  assert.ok(kind);
  const prefix = Buffer.from("yd/");
  const steps = [
    'RawPut {"key":"~a","value":"1"}\n  -> {}',
    'RawGet {"key":"~a"}\n  -> {"value":"2"}',
  ];
  const heading = { kind: kind.name, seed: 5, number: 7, prefix };
  const script = { ...heading, steps: steps.map((step) => parseStep(step, prefix)) };
  const results = await withNodes(async (start) =>
    replay(await Store.open(await start("v1"), kind.space), kind, [script]),
  );
  const expected = [
    'RawGet .value: TiKV "2", Sampan "1", in a sequence of the kind raw:',
    ...steps,
    '  Sampan: {"value":"1"}',
    "To replay it: npm run clients -- differential --seed 5 --first 7 --count 1",
  ];
  assert.deepEqual(failures(results), [expected.join("\n")]);
});
