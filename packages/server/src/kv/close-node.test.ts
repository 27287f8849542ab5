import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { closeNode } from "./close-node.ts";

test("a node whose engine never closes still ends, with a message", async () => {
  const world = createSimulatedWorld(1);
  assert.equal(await world.drive(closeNode(world.env, { close: async () => {} }, 1_000)), null);
  const hung = { close: () => new Promise<void>(() => undefined) };
  const message = await world.drive(closeNode(world.env, hung, 1_000));
  assert.match(message ?? "", /within 22 s: check the disk/);
});
