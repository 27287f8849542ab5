import { deepEqual, ok as isTrue } from "node:assert/strict";
import { test } from "node:test";
import { err, ok } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { changeEverywhere } from "./eviction.ts";
import type { JobPort, Surveyed } from "./supernodes.ts";

test("an eviction names every supernode that has not confirmed it", async () => {
  const world = createSimulatedWorld(1);
  const supernode = (name: string, access: Surveyed["access"], call: JobPort["call"]): Surveyed => {
    const known = { other_supernodes: ["a", "unlisted"], connected_nodes: 0, evicted: [] };
    const state = { ...known, address: name, allowed: access === "all" };
    return { name, access, state, port: { id: name, name, call } };
  };
  const surveyed = [
    supernode("a", "all", async () => ok({ evicted: world.nowMs() >= 1_000 })),
    supernode("follows", "preheat", async (method) => {
      isTrue(method === "GET");
      return ok({ evicted: world.nowMs() >= 2_000 });
    }),
    supernode("cut off", "preheat", async () => ok({ evicted: false })),
    supernode("hangs", "all", async () => err({ status: null, message: "no response" })),
  ];
  const change = { node: "0".repeat(32), isEvicted: true };
  const { supernodes } = await world.drive(changeEverywhere(world.env.clock, surveyed, change));
  const missing = supernodes.filter(({ confirmed }) => !confirmed).map(({ name }) => name);
  deepEqual(missing, ["cut off", "hangs", "unlisted"]);
});
