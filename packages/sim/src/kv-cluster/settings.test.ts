// A new random draw must not take a feature out of the few seeds that CI runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { drawClusterSettings } from "./settings.ts";

test("of the first two seeds, one has no change feed and one a feed with small limits", () => {
  const feeds = [1, 2].map((seed) => {
    const world = createSimulatedWorld(seed);
    return drawClusterSettings(world.env, world.process("sites").env.random).feed;
  });
  assert.ok(feeds.includes(null));
  assert.ok(feeds.some((feed) => feed?.feedLimits !== undefined));
});
