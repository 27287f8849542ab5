import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { ok } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { graceMs } from "../infrastructure/supernode-reads.ts";
import { type JobPort, surveyAll } from "./supernodes.ts";

/** Returns the time that a survey takes, and the access to each supernode. */
async function survey(...supernodes: { allowed: boolean; afterMs: number }[]) {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const ports = supernodes.map(({ allowed, afterMs }): JobPort => {
    const state = { allowed, address: "", other_supernodes: [], evicted: [] };
    return { id: "", name: "", call: () => clock.sleep(afterMs).then(() => ok(state)) };
  });
  const surveyed = await world.drive(surveyAll(world.env, ports));
  return [world.nowMs(), ...surveyed.map(({ access }) => access)];
}

test("a hung supernode holds up an action only if no other allows it", async () => {
  const slow = { allowed: true, afterMs: 3_000 };
  deepEqual(await survey(slow, { allowed: true, afterMs: 10 }), [10 + graceMs, "none", "all"]);
  deepEqual(await survey(slow, { allowed: false, afterMs: 10 }), [3_000, "all", "preheat"]);
  deepEqual(await survey(), [0]);
});
