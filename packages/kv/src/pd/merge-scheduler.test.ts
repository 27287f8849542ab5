import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { nextVersion, type Region, standaloneLeading } from "../core/index.ts";
import { createMemoryEngine } from "../engine/memory.ts";
import { createPlacementDriver } from "./pd.ts";

test("a merge that keeps being aborted is retried ever less often", async () => {
  const world = createSimulatedWorld(1);
  const life = world.process("pd");
  const { env } = life;
  const attemptsMs: number[] = [];
  const run = async () => {
    const merge = { regionBytesMax: 1 << 20, regionKeysMax: 10, splitIntervalMs: 0 };
    const engine = createMemoryEngine(env, {});
    const pd = await createPlacementDriver(env, { engine, clientUrls: [], placement: { merge } });
    await pd.register({ id: 1, address: "node.test:1", statusAddress: "", labels: {} });
    const report = (regions: readonly Region[]) => {
      return pd.report(regions, 1, { ...standaloneLeading, size: { mebibytes: 1, keys: 0 } });
    };
    const regionOf = (id: number, start: string, endKey: Buffer | null): Region => {
      const peers = [{ id: id + 1, storeId: 1, role: "voter" }] as const;
      const epoch = { confVersion: 1, version: 2 };
      return { id, startKey: Buffer.from(start), endKey, epoch, peers };
    };
    await report([regionOf(10, "", Buffer.from("m")), regionOf(20, "m", null)]);
    pd.attach(1, {
      place: null,
      split: async () => undefined,
      merge: (source, target) => {
        attemptsMs.push(env.clock.monotonic());
        return report([nextVersion(source), nextVersion(target)]);
      },
    });
    void pd.run(new AbortController().signal);
    await env.clock.sleep(60_000);
  };
  await world.drive(run());
  life.kill();
  assert.ok(attemptsMs.length >= 3 && attemptsMs.length <= 5, `attempts at ${attemptsMs} ms`);
});
