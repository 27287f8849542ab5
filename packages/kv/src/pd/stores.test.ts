import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { createMemoryEngine } from "../engine/memory.ts";
import { openStores } from "./stores.ts";

test("a store whose tombstone was removed stays unlisted and barred after a restart", async () => {
  const world = createSimulatedWorld(1);
  const engine = createMemoryEngine(world.env, {});
  const play = async () => {
    const stores = await openStores(engine);
    await Promise.all([stores.put({ id: 1n }), stores.declareLost(2n), stores.declareLost(3n)]);
    await stores.removeTombstones((id) => id === 3);
    const after = await openStores(engine.crash(world.env.random));
    assert.deepEqual(
      after.all().map(({ id }) => id),
      [1n, 3n],
    );
    assert.ok(after.hasLeft(2n) && after.isLost(2n));
    assert.equal(await after.setLeaving(2n, false), false);
  };
  await world.drive(play());
});
