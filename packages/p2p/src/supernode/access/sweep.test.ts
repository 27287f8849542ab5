import { equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { probeRoundMs, Sweep } from "./sweep.ts";

/** Returns the IDs that are probed in these rounds, out of 10,000. */
async function probedIn(rounds: number, respond: (id: number) => Promise<"done" | "rate-limited">) {
  const world = createSimulatedWorld(1);
  const all = Array.from({ length: 10_000 }, (_, id) => ({ id }));
  const probed: number[] = [];
  const sweep = new Sweep<{ id: number }>(world.env.clock, ({ id }) => {
    probed.push(id);
    return respond(id);
  });
  for (let round = 0; round < rounds; round++) {
    void sweep.runRound(all, new AbortController().signal);
    await world.runUntil(world.nowMs() + probeRoundMs);
  }
  return probed;
}

test("each image is probed once in ten minutes, although some are rate-limited", async () => {
  const probed = await probedIn(60, async (id) => (id < 20 ? "rate-limited" : "done"));
  equal(probed.length, 10_000);
  equal(new Set(probed).size, 10_000);
});

test("a registry that limits every request gets one probe in each round", async () => {
  equal((await probedIn(5, async () => "rate-limited")).length, 5);
});

test("probes that hang take only some of the connections", async () => {
  const { length } = await probedIn(5, () => new Promise(() => {}));
  ok(length > 1 && length <= 64, String(length));
});
