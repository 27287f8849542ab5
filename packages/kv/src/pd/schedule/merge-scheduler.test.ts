import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { nextVersion, type Region, standaloneLeading } from "../../core/index.ts";
import { createMemoryEngine } from "../../engine/memory.ts";
import { createPlacementDriver } from "../pd.ts";

/**
 * Runs PD over empty regions with the IDs 10, 20 and so on, and returns the merges that it asks for.
 * `respond` returns the regions that the store reports after each.
 */
async function mergesOf(
  splitKeys: readonly string[],
  forMs: number,
  respond: (source: Region, target: Region) => readonly Region[],
) {
  const world = createSimulatedWorld(1);
  const life = world.process("pd");
  const { env } = life;
  const asked: string[] = [];
  const run = async () => {
    const merge = { regionBytesMax: 1 << 20, regionKeysMax: 10, splitIntervalMs: 0 };
    const engine = createMemoryEngine(env, {});
    const pd = await createPlacementDriver(env, { engine, clientUrls: [], placement: { merge } });
    await pd.register({ id: 1, address: "node.test:1", statusAddress: "", labels: {} });
    const report = (regions: readonly Region[]) => {
      return pd.report(regions, 1, { ...standaloneLeading, size: { mebibytes: 1, keys: 0 } });
    };
    await report(
      ["", ...splitKeys].map((start, at): Region => {
        const id = 10 * (at + 1);
        const end = splitKeys[at];
        const endKey = end === undefined ? null : Buffer.from(end);
        const peers = [{ id: id + 1, storeId: 1, role: "voter" }] as const;
        const epoch = { confVersion: 1, version: 2 };
        return { id, startKey: Buffer.from(start), endKey, epoch, peers };
      }),
    );
    pd.attach(1, {
      applyOperator: null,
      split: async () => undefined,
      merge: (source, target) => {
        asked.push(`${source.id} into ${target.id}`);
        return report(respond(source, target));
      },
    });
    void pd.run(new AbortController().signal);
    await env.clock.sleep(forMs);
  };
  await world.drive(run());
  life.kill();
  return asked;
}

test("a merge that keeps being aborted is retried ever less often", async () => {
  const { length } = await mergesOf(["m"], 60_000, (source, target) => {
    return [nextVersion(nextVersion(source)), nextVersion(target)];
  });
  assert.ok(length >= 3 && length <= 5, `${length} attempts`);
});

test("the target of a frozen region joins no other merge", async () => {
  const asked = await mergesOf(["h", "p"], 10_000, (source) => [nextVersion(source)]);
  assert.deepEqual(asked, ["10 into 20"]);
});
